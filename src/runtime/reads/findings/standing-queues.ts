/** Finds queues that stand still. It examines a few pending tasks of each type, whatever the backlog. */
import { isSourceTask } from '../../../domain/base/source.ts';
import type { Task } from '../../../domain/base/state.ts';
import { nameList } from '../../../domain/base/work-problems.ts';
import { RunningCounts } from '../../../domain/limits/running-counts.ts';
import { holdsOf } from '../../../domain/pauses/holds.ts';
import { presentAbilities, type Announcements } from '../../../domain/placement/eligibility/ability.ts';
import {
  mayStandStill,
  STANDSTILL_MS,
  standstillOf,
  standstillParts,
} from '../../../domain/placement/explain/standstill.ts';
import { readySince } from '../../../domain/tasks/ready-since.ts';
import { duration } from '../../../lib/duration.ts';
import type { Occurrence, WorkSight } from './finding.ts';
import type { Catalog } from '../indexes/catalog.ts';
import { completedBy, lastSubmittedBy } from '../indexes/time-search.ts';

type StandingQueue = WorkSight['queues'][number];

/** Tasks that are read at each end of a type's long-waiting tasks. */
const SAMPLE = 5;
/** Diagnoses in one overview. Each visits the agents. */
const DIAGNOSES_MAX = 100;

/** At most one for each type, the longest wait first. */
export function standingQueues(catalog: Catalog, announcements: Announcements, at: number): StandingQueue[] {
  const { state } = catalog;
  const samples = Array.from(catalog.types, ([type, { pending }]) =>
    pending === 0 ? [] : sampleOf(catalog, type, at),
  );
  // Each type has its first task diagnosed before any has its second.
  const candidates = samples
    .flatMap((tasks) => tasks.map((task, rank) => ({ task, rank })))
    .sort((a, b) => a.rank - b.rank)
    .slice(0, DIAGNOSES_MAX);
  if (candidates.length === 0) return [];
  const ended = completedBy(catalog, at - STANDSTILL_MS);
  const abilities = presentAbilities(state, announcements);
  const facts = { state, now: at, abilities, endedEarlier: () => ended };
  const counts = state.limits.size === 0 ? undefined : new RunningCounts(state);
  const found = new Map<string, StandingQueue>();
  for (const { task } of candidates) {
    const { type } = task.spec;
    if (found.has(type)) continue;
    const standstill = standstillOf(task, { ...facts, limits: holdsOf(state, task, at, [], counts) });
    if (standstill !== null) found.set(type, { type, standstill });
  }
  return [...found.values()].sort((a, b) => a.standstill.since - b.standstill.since);
}

/** The oldest tasks may be those that keep returning, so the sample also has the newest that are old enough. The longest wait is first. */
function sampleOf(catalog: Catalog, type: string, at: number): Task[] {
  const { state } = catalog;
  const [filter, before] = [{ type, status: 'pending' } as const, at - STANDSTILL_MS];
  const oldest = catalog.tasks(filter, { skip: 0, take: SAMPLE, order: 'oldest' }).items;
  if (oldest.every((task) => task.submittedAt > before)) return [];
  const sample = new Set([...oldest, ...lastSubmittedBy(catalog, filter, { at: before, take: SAMPLE })]);
  // A daemon or a source that waits is among the reasons for `degraded`.
  return [...sample]
    .filter((task) => task.daemon === undefined && !isSourceTask(task.spec) && mayStandStill(state, task, at))
    .sort((a, b) => readySince(state, a) - readySince(state, b));
}

/** One finding for each type that holds up others, with all the types that wait for it. */
export function queueFindings({ queues }: WorkSight, areHung: boolean): Occurrence[] {
  const meant = queues.filter(({ standstill }) => (standstill.cause === 'hung') === areHung);
  const byHolder = Map.groupBy(meant, ({ standstill: { type, limit } }) => JSON.stringify([type, limit]));
  return Array.from(byHolder.values(), (waiting) => {
    const longest = waiting[0] as StandingQueue;
    const names = waiting.map(({ type }) => type).sort();
    // What a type does to other types matters more than its own backlog.
    const { standstill } = waiting.find((each) => each.type !== each.standstill.type) ?? longest;
    return {
      subject: standstill.type,
      names,
      text: `ready tasks of ${nameList(names)} have waited ${duration(STANDSTILL_MS)} or more`,
      ...standstillParts(standstill),
      since: longest.standstill.since,
      filter: { status: 'pending', ...(waiting.length === 1 && { type: longest.type }) },
    };
  });
}

/** Whether the task waits in this queue, or is one of the long-running handlers that hold it up. */
export function isPartOf({ type, standstill }: StandingQueue, { spec, status }: Task): boolean {
  if (status === 'pending') return spec.type === type;
  return status === 'running' && standstill.cause === 'long' && spec.type === standstill.type;
}
