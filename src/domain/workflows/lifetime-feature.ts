/** How the events of a task's cleanup and of its descendants are applied, and the invariants of cleanups and chains. */
import { STOPPED_ACTOR_MS } from '../base/actor-tasks.ts';
import { assert, present } from '../../lib/assert.ts';
import { changeWorkflow } from './apply-workflow.ts';
import type { Feature, InvariantCheck } from '../base/feature.ts';
import type { EventOf } from '../base/events.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { latestOf } from './chains.ts';
import { abandonDescendants } from './descendants.ts';
import { stopChildren } from './stops.ts';
import { isDiverged, removeMessage } from './workflow-state.ts';
import { hasFailedCleanup } from './failed-children.ts';
import { arrivalTime } from '../restores/hold.ts';
import { taskBytes } from '../base/bytes.ts';
import { addGrowth } from '../base/ended-tasks.ts';
import { isCold } from '../base/cold-tasks.ts';

export const lifetimeFeature: Feature<'lifetime'> = {
  apply: {
    'task.cleanupStarted': applyCleanupStarted,
    'task.cleanupHeld': applyCleanupHeld,
    'task.dismissed': applyDismissed,
    'task.descendantsCancelled': (state, { id }) =>
      abandonDescendants(state, present(state.tasks.get(id), 'task ', id)),
  },
  checkState: (state, check) => {
    for (const task of state.tasks.values()) checkTask(state, task, check);
    for (const { first, latest } of state.chains.values())
      check(
        isCold(state, latest) || state.tasks.has(latest),
        `the latest successor ${latest} of task ${first} does not exist`,
      );
  },
  checkChanges: (state, check, { tasks }) => {
    for (const id of tasks) {
      const task = state.tasks.get(id);
      if (task !== undefined) checkTask(state, task, check);
    }
  },
};

function applyCleanupStarted(state: FleetState, event: EventOf<'task.cleanupStarted'>): void {
  const { type: _, id, cleanupMs = STOPPED_ACTOR_MS, ...cause } = event;
  const task = present(state.tasks.get(id), 'task ', id);
  assert(!isEnded(task) && task.durable?.cleanup === undefined, 'only an open task cleans up, and only once');
  changeWorkflow(state, task, (durable) => {
    durable.cleanupMs ??= cleanupMs;
    const at = arrivalTime(state, state.at);
    durable.cleanup = { ...cause, at, sequence: state.sequence, attempt: task.attempt };
  });
  task.changed = state.sequence;
  state.orphans.delete(id);
  stopChildren(state, task);
  if (task.status === 'suspended' && !isDiverged(task)) state.waking.add(id);
}

function applyDismissed(state: FleetState, { id }: EventOf<'task.dismissed'>): void {
  const task = present(state.tasks.get(id), 'task ', id);
  const bytes = taskBytes(task);
  delete task.unfinished;
  state.sparedRuns.delete(id);
  addGrowth(state, task, taskBytes(task) - bytes);
  task.changed = state.sequence;
}

/** Call for the retry of a failed or unfinished task. A cleanup that has failed goes on with its whole time, unless the retry begins the run anew. */
export function retryCleanup(
  state: FleetState,
  task: Task,
  { fresh, from, finishes }: EventOf<'task.retried'>,
): void {
  const { durable } = task;
  if (durable?.cleanup === undefined) return;
  const { hold: _, limitedMs: __, ...cleanup } = durable.cleanup;
  if (finishes !== undefined) {
    delete cleanup.inDoubt;
    const steps = [...new Set(finishes).union(new Set(cleanup.finishes))];
    durable.cleanup = { ...cleanup, countsFrom: state.at, finishes: steps };
    return;
  }
  const isRestart = fresh === true || (from !== undefined && cleanup.expiry !== undefined);
  if (!isRestart && hasFailedCleanup(task)) {
    durable.cleanup = { ...cleanup, countsFrom: state.at };
    return;
  }
  delete durable.cleanup;
  if (cleanup.isAnnounced !== true) return;
  // The children that the expiry has cancelled are submitted again.
  for (const end of durable.mailbox.values())
    if (end.kind === 'child' && end.status === 'cancelled' && end.at >= cleanup.at)
      removeMessage(durable, end);
}

/** When a pause stops holding the cleanup, `cleanupMs` counts anew. The time for which a limit held it is added to `cleanupMs`. */
function applyCleanupHeld(state: FleetState, { id, cause }: EventOf<'task.cleanupHeld'>): void {
  const { at } = state;
  const task = present(state.tasks.get(id), 'task ', id);
  const { hold, limitedMs = 0, ...cleanup } = present(task.durable?.cleanup, 'cleanup of task ', id);
  const counted =
    hold?.cause === 'pause'
      ? { countsFrom: cleanup.countsFrom === null ? null : at }
      : { limitedMs: limitedMs + at - (hold?.since ?? at) };
  changeWorkflow(state, task, (durable) => {
    durable.cleanup = { ...cleanup, ...counted, ...(cause !== null && { hold: { cause, since: at } }) };
  });
  task.changed = state.sequence;
}

function checkTask(state: FleetState, task: Task, check: InvariantCheck): void {
  const { spec, status, durable } = task;
  if (durable === undefined) return;
  const what = `task ${spec.id} (${status})`;
  const { cleanup, predecessor, successor } = durable;
  check(cleanup === undefined || status !== 'completed', `${what}: was cancelled or has expired`);
  check(task.unfinished === undefined || status === 'cancelled', `${what}: is unfinished`);
  check(successor === undefined || status === 'completed', `${what}: has a successor`);
  if (predecessor !== undefined && successor === undefined)
    check(latestOf(state, predecessor) === task, `${what}: is not found by the id of its predecessor`);
}
