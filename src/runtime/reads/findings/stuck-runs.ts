/** Finds runs that have stayed in one state for long, and wait for neither a timer nor a child. */
import { isSourceTask } from '../../../domain/base/source.ts';
import { kindOf } from '../../../domain/base/task-kind.ts';
import { hangKey } from '../../../domain/hangs/hangs-model.ts';
import { isBlockedByCall } from '../../../domain/workflows/current-call.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { HOUR_MS } from '../../../lib/duration.ts';
import { sumOf } from '../../../lib/sum.ts';
import { countEnteredBy, firstEntryOf } from '../../../domain/census/census.ts';
import { countedLanesOf, runTypesOf, type CountedLane } from '../indexes/lane-counts.ts';
import { DETAIL_MAX, type Occurrence, type WorkSight } from './finding.ts';
import { isPartOf } from './standing-queues.ts';

/** A run is stuck after this long in a state without a timer, unless that is usual for its type. */
const STUCK_MS = HOUR_MS;
/** If more runs than both of these wait that long in a state, it is where they rest. */
const UNUSUAL_MAX = 10;
const UNUSUAL_SHARE = 0.1;
/** Runs that are examined in one state. */
const EXAMINED_MAX = 100;

export function stuckRuns(sight: WorkSight): Occurrence[] {
  const { catalog } = sight;
  const rows = runTypesOf(catalog).flatMap((type) => {
    const lanes = countedLanesOf(catalog, type);
    const usual = Math.max(UNUSUAL_MAX, UNUSUAL_SHARE * sumOf(lanes, ({ size }) => size));
    return lanes.flatMap((lane) => stuckIn(lane, usual, sight) ?? []);
  });
  return rows.sort((a, b) => (a.since ?? 0) - (b.since ?? 0));
}

function stuckIn(lane: CountedLane, usual: number, { catalog, at, queues }: WorkSight): Occurrence | null {
  if (lane.group !== 'open' || lane.label === 'scheduled') return null;
  const stuck = [];
  let examined = sumOf(lane.cold, (group) => countEnteredBy(group, at - STUCK_MS));
  if (examined > Math.min(usual, EXAMINED_MAX)) return null;
  for (const { ordinal, since } of lane.inMemory?.runs.from(undefined, 1) ?? []) {
    if (since > at - STUCK_MS) break;
    examined += 1;
    if (examined > Math.min(usual, EXAMINED_MAX)) return null;
    const task = catalog.taskAt(ordinal);
    const { spec, status, dueAt, durable } = task;
    // An actor may rest between two calls for any time.
    if (status === 'suspended' && kindOf(task) === 'actor' && durable?.call === undefined) continue;
    // A source or a daemon never ends. If it stalls, that is among the reasons for `degraded`.
    if (isSourceTask(spec) || task.daemon !== undefined) continue;
    // A call that blocks others has a row of its own.
    if (isBlockedByCall(task)) continue;
    // So has an attempt that seems to hang.
    if (catalog.state.hangs.has(hangKey({ id: spec.id, attempt: task.attempt }))) continue;
    // So has a queue that stands still, which also names the handlers that hold it up.
    if (queues.some((queue) => isPartOf(queue, task))) continue;
    // A diverged task has a row of its own, or is among the reasons for `degraded`.
    if (durable?.divergence !== undefined) continue;
    // A task that waits for a child is stuck only because that child is.
    if (dueAt === null && (durable?.open ?? 0) === 0) stuck.push({ spec, since });
  }
  const [first] = stuck;
  const untimed = lane.cold.filter(({ shape }) => shape.isUntimed === true);
  const count = stuck.length + sumOf(untimed, (group) => countEnteredBy(group, at - STUCK_MS));
  if (count === 0) return null;
  const since = Math.min(first?.since ?? Infinity, ...untimed.map((group) => firstEntryOf(group)));
  const { type, label, states } = lane;
  const where = states.length === 0 ? label.replace('_', ' ') : `in \`${label}\``;
  const row = { subject: type, detail: 'no timer is set', since };
  if (count === 1 && first !== undefined) {
    const { id, options } = first.spec;
    return { ...row, id, text: `\`${truncated(options?.name ?? type, DETAIL_MAX)}\` is still ${where}` };
  }
  const filter = {
    type,
    sort: 'entered',
    ...(states[0] === undefined ? { status: label } : { state: states[0] }),
  };
  return {
    ...row,
    filter,
    text: `${count === 1 ? `a run of \`${type}\` is` : `${count} runs of \`${type}\` are`} still ${where}`,
  };
}
