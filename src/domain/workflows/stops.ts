/**
 * Cancels a tree of tasks from the inside out. When a task begins to clean up, its cancellable children are cancelled but stay open in
 * its state. It is told of such a child's outcome only when every descendant that was cancelled with that child has ended too.
 *
 * A task in between that has no cleanup ends before its own children do, and retention may then drop it. So the tree is kept apart
 * from the tasks, in `state.stops`. A record is removed when its task has ended and no record is left below it.
 */
import { present } from '../../lib/assert.ts';
import type { Feature } from '../base/feature.ts';
import { chainOf, type TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { changeWorkflow, tellOwner } from './apply-workflow.ts';
import { isAwaitedRequest } from './awaited-requests.ts';
import { latestOf } from './chains.ts';
import { abandonDescendants } from './descendants.ts';
import type { TreeStop } from './stops-model.ts';
import { isAwaitedBy, isStopping, type Child } from './workflow-state.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { CANCEL_GRACE_MS } from '../base/workflow-bounds.ts';
import { hasFailedCleanup } from './failed-children.ts';
import { isCold } from '../base/cold-tasks.ts';

/** A handler without a cleanup may ignore its signal. It is waited for as long as its ancestor's `cleanupMs`, and at least this long after its grace. */
const ABORT_WAIT_MS_MIN = 10_000;

export function stopOf({ stops }: FleetState, id: TaskId): TreeStop | undefined {
  return stops.size === 0 ? undefined : stops.get(chainOf(id));
}

/** Ledger time at which a cancelled handler that holds up an ancestor's cleanup is left behind, or null. */
export function abortDeadlineOf(state: FleetState, { spec, status }: Task): number | null {
  return status === 'cancelling' ? (stopOf(state, spec.id)?.until ?? null) : null;
}

/** Call when the task has begun to clean up. Leaves its cancellable children and votes for the leader to cancel. */
export function stopChildren(state: FleetState, task: Task): void {
  const isAwaitedItself = stopOf(state, task.spec.id) !== undefined;
  const isAwaited = (child: Child): boolean =>
    child.kind === 'child' && isAwaitedBy(task.durable?.cleanup, child);
  for (const child of openChildTasksOf(task))
    if (isAwaited(child) || (isAwaitedItself && child.cancellable !== false)) awaitChild(state, task, child);
  abandonDescendants(
    state,
    task,
    (child) =>
      child.cancellable !== false &&
      !(isAwaited(child) && child.status === 'open') &&
      !isAwaitedRequest(state, task, child),
  );
}

/** Has the child cancelled, and the parent's record wait for it. */
export function awaitChild(state: FleetState, parent: Task, child: Pick<Child, 'id' | 'key'>): void {
  const id = child.id as TaskId;
  const own = stopOf(state, id);
  if (own?.parent !== undefined) return;
  const above = stopOf(state, parent.spec.id) ?? { id: parent.spec.id, below: 0, until: state.at };
  const graceMs = state.format >= introducedIn.cancelledResults ? CANCEL_GRACE_MS : 0;
  const waitMs = Math.max(parent.durable?.cleanupMs ?? 0, graceMs + ABORT_WAIT_MS_MIN);
  const until = Math.max(above.until, state.at + waitMs);
  keep(state, { ...above, below: above.below + 1 });
  keep(state, { id, below: own?.below ?? 0, until, parent: { id: parent.spec.id, key: child.key } });
  if (isCold(state, id) || !isStopping(present(state.tasks.get(id), 'child ', id))) state.orphans.add(id);
  if (above.below === 0) countCleanupFrom(state, parent, null);
}

/** Call when the task has ended, before its children are given up. Returns whether its parent learns of that from here. */
export function noteStopped(state: FleetState, task: Task, onCompleted: () => void): boolean {
  const { id } = task.spec;
  const stop = stopOf(state, id);
  if (stop === undefined) return false;
  // A child that has finished its work gives its result at once. One whose cleanup has failed keeps its children for the retry.
  if (task.status === 'completed' && state.format >= introducedIn.cancelledResults) onCompleted();
  if (stop.parent !== undefined && !hasFailedCleanup(task)) {
    for (const child of openChildTasksOf(task)) awaitChild(state, task, child);
    // It may have failed just before it was cancelled, which would leave its children open.
    abandonDescendants(state, task);
  }
  settle(state, { ...present(stopOf(state, id), 'stop of task ', id), id, hasEnded: true });
  return stop.parent !== undefined;
}

function settle(state: FleetState, stop: TreeStop): void {
  const { id, parent, below, hasEnded } = stop;
  if (below > 0 || (parent !== undefined && hasEnded !== true)) {
    keep(state, stop);
    return;
  }
  state.stops.delete(chainOf(id));
  if (parent === undefined) return;
  tellOwner(state, parent.id, parent.key, id, () => ({ kind: 'child', id, status: 'cancelled' }));
  const above = present(stopOf(state, parent.id), 'stop of task ', parent.id);
  if (above.below === 1) countCleanupFrom(state, state.tasks.get(parent.id), state.at);
  settle(state, { ...above, below: above.below - 1 });
}

export function countCleanupFrom(state: FleetState, task: Task | undefined, countsFrom: number | null): void {
  const cleanup = task?.durable?.cleanup;
  if (task === undefined || cleanup === undefined || isEnded(task)) return;
  changeWorkflow(state, task, (durable) => {
    durable.cleanup = { ...cleanup, countsFrom };
  });
}

function keep({ stops }: FleetState, stop: TreeStop): void {
  stops.set(chainOf(stop.id), stop);
}

function openChildTasksOf({ durable }: Task): Child[] {
  return [...(durable?.children.values() ?? [])].filter(
    ({ kind, status }) => kind === 'child' && status === 'open',
  );
}

export const stopsFeature: Feature<'stops'> = {
  apply: {},
  checkState: (state, check) => {
    const counts = new Map<number, number>();
    for (const { parent } of state.stops.values())
      if (parent !== undefined) counts.set(chainOf(parent.id), (counts.get(chainOf(parent.id)) ?? 0) + 1);
    for (const [chain, { id, below }] of state.stops) {
      check(below === (counts.get(chain) ?? 0), `the cancelled tasks below task ${id} are miscounted`);
      check(
        below > 0 || isCold(state, id) || latestOf(state, id)?.endedAt === null,
        `task ${id} has ended, and is still awaited`,
      );
    }
  },
};
