/** Assigns pending tasks to agents that have free slots, and then offers diverged tasks for the slots that are left. */
import { assignedVersions } from '../versions/decide-versions.ts';
import type { DecisionContext } from '../base/decision.ts';
import { interrupt } from '../tasks/decide-attempts.ts';
import type { Placement } from './placement.ts';
import { expireIfDue } from '../tasks/expiry.ts';
import type { AgentId } from '../base/ids.ts';
import type { Task } from '../base/state.ts';
import { ruleText } from '../limits/limits-model.ts';
import { exceededLimitOf } from '../limits/limits.ts';
import { costOf } from '../limits/scopes.ts';
import { endFailed } from '../tasks/cleanup.ts';
import { mayHaveNewSeeds } from '../step-keys/choice.ts';
import { beginMove } from '../tasks/decide-daemons.ts';

/** `capacity` returns how many more events fit in the open entry. `placement` must observe the events that `context` emits. */
export function decidePlacement(
  context: DecisionContext,
  placement: Placement,
  capacity: () => number,
): void {
  failOverpriced(context, placement, capacity);
  if (!placement.daemons.isEmpty)
    placement.moveDaemons(context.at, {
      capacity,
      move: (task, move) => beginMove(context, task, move),
      assign: (task, agent) => assign(context, placement, task, agent),
    });
  takeBackMisplaced(context, placement);
  placePending(context, placement, capacity);
  // Placement may have left an agent idle, which suits a task that must run alone better than the one it is waiting for.
  if (takeBackMisplaced(context, placement)) placePending(context, placement, capacity);
  placement.offers.make(context.at, capacity, (task, agent) => {
    if (expireIfDue(context, task)) return;
    context.emit({ type: 'task.woken', id: task.spec.id, cause: 'offer' });
    assign(context, placement, task, agent);
  });
  placement.cleanupHolds.record(capacity, (event) => context.emit(event));
}

/** The part of `decidePlacement` that changes no paused task. In a held fleet it assigns only sources. */
export function placePending(context: DecisionContext, placement: Placement, capacity: () => number): void {
  placement.place(
    capacity(),
    ({ id, agent }) => {
      // The task's timer may not have been handled yet.
      const task = context.state.tasks.get(id) as Task;
      if (!expireIfDue(context, task)) assign(context, placement, task, agent);
    },
    context.at,
  );
}

function assign(context: DecisionContext, { seedSupport }: Placement, task: Task, agent: AgentId): void {
  const versions = assignedVersions(context, task, agent);
  const event = { type: 'task.assigned', id: task.spec.id, agent, attempt: task.attempt + 1 } as const;
  if (mayHaveNewSeeds(task) && !seedSupport.isUnanimous(task.spec))
    Object.assign(event, { dropsSeeds: true });
  context.emit(versions === null ? event : { ...event, ...versions });
}

function failOverpriced(context: DecisionContext, placement: Placement, capacity: () => number): void {
  while (capacity() > 0) {
    const task = placement.takeOverpriced(context.at);
    if (task === undefined) return;
    failIfOverpriced(context, task);
  }
}

function takeBackMisplaced(context: DecisionContext, placement: Placement): boolean {
  const task = placement.misplaced();
  if (task !== null) interrupt(context, task, 'the task must run alone, and its agent did not become idle');
  return task !== null;
}

/** Fails a pending task if its cost exceeds a rate limit. */
export function failIfOverpriced(context: DecisionContext, task: Task): void {
  const { spec } = task;
  const limit = exceededLimitOf(context.state, spec);
  if (limit === undefined) return;
  const allowed = ruleText({ running: null, rate: limit.rate });
  const message = `its cost of ${costOf(spec)} exceeds the limit ${limit.name} of ${allowed}; submit a cheaper task, or raise the limit and retry this one`;
  const error = { message, code: 'COST_EXCEEDS_LIMIT' };
  endFailed(context, task, { end: null, error, lingers: false });
}
