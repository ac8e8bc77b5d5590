/** The overview's work rows: for each task type, its backlog, its throughput, and why tasks are waiting. */
import { canTake } from '../../../domain/placement/eligibility/rules.ts';
import type { Unmet } from '../../../domain/health/unmet.ts';
import { holdsOf } from '../../../domain/pauses/holds.ts';
import { pauseOfTask } from '../../../domain/pauses/pauses.ts';
import { waitingSince, type FleetState, type Task } from '../../../domain/base/state.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { InTense } from '../../../lib/tense.ts';
import { requirementOf, type Requirement } from '../../../domain/placement/eligibility/requirement.ts';
import { WORK_SHOWN, type OverviewView } from '../../../wire/views/overview.ts';
import type { Catalog, TypeCounts } from '../indexes/catalog.ts';
import type { TypeOutcomes, TypeStatistics } from '../statistics/type-statistics.ts';
import type { DivergedTypes } from '../../../domain/divergence/diverged-problem.ts';
import type { Flow } from './flows.ts';
import type { Able } from './survey.ts';
import { withAskers } from '../../../domain/placement/eligibility/declarations.ts';
import { poolOf } from '../../../domain/base/slots.ts';

export type WorkRow = OverviewView['work'][number];

export interface Workshop {
  readonly state: FleetState;
  /** Ledger time. */
  readonly at: number;
  readonly catalog: Catalog;
  readonly diverged: DivergedTypes;
  readonly flows: readonly Flow[];
  readonly types: TypeStatistics;
  readonly able: readonly Able[];
  /** Pending work that no agent could take. */
  readonly unmet: readonly Unmet[];
  readonly hasLeader: boolean;
  readonly verb: InTense;
}

interface Work extends Readonly<TypeOutcomes> {
  readonly type: string;
  readonly counts: Readonly<TypeCounts>;
  readonly perMinute: number;
  /** Number of pending tasks that no agent could take. */
  readonly stuck: number;
  readonly diverged: number;
}

/** Maximum types in the aggregate row that are searched for the oldest task. */
const LOOKED_AT_MAX = 100;

/** While every type has its own row, rows stay in order of first appearance so that they do not move. */
export function workRows(shop: Workshop): WorkRow[] {
  const works = worksOf(shop);
  if (works.length <= WORK_SHOWN) return works.map((work) => workRow(work, shop));
  const sorted = works.sort((a, b) => urgencyOf(b) - urgencyOf(a) || (a.type < b.type ? -1 : 1));
  const own = sorted.slice(0, WORK_SHOWN - 1).map((work) => workRow(work, shop));
  return [...own, restRow(sorted.slice(WORK_SHOWN - 1), shop)];
}

function worksOf({ catalog, flows, unmet, types, diverged, at }: Workshop): Work[] {
  const perMinute = new Map<string | null, number>();
  for (const flow of flows) perMinute.set(flow.type, (perMinute.get(flow.type) ?? 0) + flow.perMinute);
  const stuck = new Map<string, number>();
  for (const { requirement, tasks } of unmet)
    stuck.set(requirement.type, (stuck.get(requirement.type) ?? 0) + tasks);
  return Array.from(catalog.types, ([type, counts]) => ({
    type,
    counts,
    ...types.outcomes(type, at),
    perMinute: perMinute.get(type) ?? 0,
    stuck: stuck.get(type) ?? 0,
    diverged: diverged.get(type)?.count ?? 0,
  }));
}

/** Ranks failures and backlog above throughput. The scale is logarithmic, so that similarly busy types do not keep swapping places. */
function urgencyOf({ counts, perMinute, stuck, completed, failed }: Work): number {
  if (stuck > 0) return 3_000;
  if (failed > completed) return 2_500;
  if (counts.pending > 0) return 2_000 + Math.floor(Math.log2(counts.pending));
  if (counts.awaiting_approval > 0) return 1_000;
  return perMinute === 0
    ? Math.min(1, runningOf(counts) + counts.suspended)
    : 2 + Math.floor(Math.log2(perMinute));
}

function workRow(
  { type, counts, perMinute, stuck, diverged, completed, failed }: Work,
  shop: Workshop,
): WorkRow {
  const { pending, awaiting_approval: held, scheduled, suspended } = counts;
  const oldest = pending > 0 ? shop.catalog.oldest(type, 'pending') : undefined;
  const oldestHeld = held > 0 ? shop.catalog.oldest(type, 'awaiting_approval') : undefined;
  return {
    type,
    types: 1,
    pending,
    held,
    scheduled,
    ...(suspended === 0 ? {} : { suspended }),
    running: runningOf(counts),
    oldestAt: earliest([oldest, oldestHeld]),
    perMinute,
    completed,
    failed,
    ...reasonFor({ pending, held, stuck, oldest, scheduled, suspended, diverged }, shop),
    ...(stuck > 0 && stuck < pending && { stuckWith: lackedCapabilities(type, shop) }),
  };
}

const STUCK_SETS_MAX = 10;

function lackedCapabilities(type: string, { unmet }: Workshop): (readonly string[])[] {
  return unmet
    .filter(
      ({ requirement, lack }) =>
        requirement.type === type && (lack.kind === 'capability' || lack.kind === 'together'),
    )
    .slice(0, STUCK_SETS_MAX)
    .map(({ requirement }) => requirement.capabilities);
}

function restRow(works: readonly Work[], shop: Workshop): WorkRow {
  const pending = sumOf(works, ({ counts }) => counts.pending);
  const held = sumOf(works, ({ counts }) => counts.awaiting_approval);
  const scheduled = sumOf(works, ({ counts }) => counts.scheduled);
  const suspended = sumOf(works, ({ counts }) => counts.suspended);
  const waiting = works.filter(({ counts }) => counts.pending > 0).slice(0, LOOKED_AT_MAX);
  const oldest = waiting.map(({ type }) => shop.catalog.oldest(type, 'pending'));
  const unnamed = shop.flows.find(({ type }) => type === null)?.perMinute ?? 0;
  return {
    type: null,
    types: works.length,
    pending,
    held,
    scheduled,
    ...(suspended === 0 ? {} : { suspended }),
    running: sumOf(works, ({ counts }) => runningOf(counts)),
    oldestAt: earliest(oldest),
    perMinute: sumOf(works, ({ perMinute }) => perMinute) + unnamed,
    completed: sumOf(works, ({ completed }) => completed),
    failed: sumOf(works, ({ failed }) => failed),
    ...reasonFor(
      {
        pending,
        held,
        stuck: sumOf(works, ({ stuck }) => stuck),
        oldest: oldest[0],
        scheduled,
        suspended,
        diverged: sumOf(works, ({ diverged }) => diverged),
      },
      shop,
    ),
  };
}

interface Waiting {
  readonly pending: number;
  readonly held: number;
  readonly stuck: number;
  readonly scheduled: number;
  readonly suspended: number;
  readonly diverged: number;
  readonly oldest: Task | undefined;
}

function reasonFor(
  { pending, held, stuck, scheduled, suspended, diverged, oldest }: Waiting,
  shop: Workshop,
): Pick<WorkRow, 'state' | 'why' | 'isLimited'> {
  const { verb } = shop;

  if (pending + held === 0) {
    const later = Object.entries({ diverged, scheduled, suspended: suspended - diverged }).filter(
      ([, tasks]) => tasks > 0,
    );
    const why = later.map(([status, tasks]) => `${tasks} ${status}`).join(', ');
    return { state: 'flows', why: later.length === 0 ? 'none waiting' : why };
  }
  if (pending === 0) return { state: 'held', why: 'awaiting approval' };
  if (stuck > 0) {
    return {
      state: 'stuck',
      why: `no agent ${verb('can', 'could')} run ${stuck === pending ? 'it' : `${stuck} of them`}`,
    };
  }
  if (!shop.hasLeader) return { state: 'held', why: 'waiting for a leader' };
  if (oldest === undefined) return { state: 'waits', why: 'queued' };
  const requirement = requirementOf(oldest);
  const pause = pauseOfTask(shop.state, oldest.spec);
  if (pause !== undefined)
    return {
      state: 'paused',
      why: `${pause.name === '*' ? 'all work' : pause.name} ${verb('is', 'was')} paused`,
    };
  const [hold] = holdsOf(shop.state, oldest, shop.at);
  if (hold !== undefined)
    return { state: 'waits', why: `${hold.scope} ${verb('is', 'was')} at its limit`, isLimited: true };
  return { state: 'waits', why: capacityText(withAskers(shop.state, requirement), shop) };
}

/** Why capable agents are not taking the task. */
function capacityText(requirement: Requirement, { able, verb }: Workshop): string {
  if (requirement.agent !== undefined) return `${verb('waits', 'waited')} for agent ${requirement.agent}`;
  const capable = able.filter(({ ability }) => canTake(ability, requirement));
  const present = sumOf(capable, (each) => each.present);
  const alive = sumOf(capable, (each) => each.alive);
  if (capable.some(({ ability, freePools }) => freePools.has(poolOf(ability, requirement.type))))
    return 'queued';
  if (present === 1) return `its only agent ${verb('is', 'was')} ${alive === 1 ? 'full' : 'unavailable'}`;
  if (alive < present) return `none of ${present} agents ${verb('has', 'had')} a free slot`;
  const [kind] = capable.map((each) => each.kind);
  const isOneKind = kind !== null && kind !== undefined && capable.every((each) => each.kind === kind);
  return `all ${present} ${isOneKind ? kind : 'agents'} ${verb('are', 'were')} full`;
}

function runningOf({ assigned, running, cancelling }: Readonly<TypeCounts>): number {
  return assigned + running + cancelling;
}

function earliest(tasks: readonly (Task | undefined)[]): number | null {
  const times = tasks.flatMap((task) => (task === undefined ? [] : waitingSince(task)));
  return times.length === 0 ? null : Math.min(...times);
}
