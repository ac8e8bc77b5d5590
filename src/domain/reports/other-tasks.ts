/** The parts of a report with which a task awaits or cancels one that need not be its child. */
import { present } from '../../lib/assert.ts';
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import type { Problem } from '../base/errors.ts';
import type { EventOf } from '../base/events.ts';
import { given } from '../base/fields.ts';
import type { Address } from '../base/request-fields.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { isStub, type JsonText } from '../base/stored-value.ts';
import { cancelOpen } from '../tasks/cancel-task.ts';
import { requestedTaskAt, taskAt } from '../tasks/recipients.ts';
import { refusalToEndInstance } from '../tasks/spared-instances.ts';
import { refusalToDiscard } from '../tasks/spared-actors.ts';
import { noTask } from '../tasks/missing-task.ts';
import { cycleThrough } from '../workflows/call-cycles.ts';
import { noNamedTask } from '../workflows/names.ts';
import { cleanUpFailed } from '../tasks/cleanup.ts';
import { owesCleanup } from '../tasks/cleanup-terms.ts';
import { droppedResultText } from '../retention/kept-names.ts';

/** What the leader has read of the result of this task, which is in a segment. */
export type ReadResult = { readonly id: string } & (
  | { readonly value: JsonText }
  | { readonly problem: Problem }
);

export interface AwaitedTask {
  readonly key: string;
  readonly to: Address;
  readonly cancellable?: false;
  readonly read?: ReadResult | undefined;
}

/** A name stands for its holder or, if it is free, for the last task that had it. */
export function otherTaskAt(state: FleetState, to: Address): Task | undefined {
  return taskAt(state, { to, once: true });
}

function notFound(state: FleetState, to: Address): Refusal {
  return refused('NOT_FOUND', 'id' in to ? noTask(to.id, state) : noNamedTask(to.type, to.name));
}

export function refusalOfAwait(state: FleetState, caller: Task, { to, read }: AwaitedTask): Refusal | null {
  const task = requestedTaskAt(state, { to, once: true });
  if (task === undefined) return notFound(state, to);
  const cycle = isEnded(task) ? null : cycleThrough(state, caller, task);
  if (cycle !== null)
    return refused('CONFLICT', `the wait would close a cycle of tasks that wait for each other: ${cycle}`);
  if (task.reduced === 'withoutResult') return refused('NOT_FOUND', droppedResultText(task.spec.id));
  if (!isStub(task.result)) return null;
  if (read?.id !== task.spec.id)
    return refused('LIMIT_REACHED', `the result of task ${task.spec.id} is being read from the value stream`);
  return 'problem' in read ? { kind: 'refused', problem: read.problem } : null;
}

/** Call only if there is no `refusalOfAwait`. */
export function loggedAwait(
  state: FleetState,
  { to, read, ...fields }: AwaitedTask,
): EventOf<'task.saved'>['awaits'] {
  const { id } = present(otherTaskAt(state, to), 'the awaited task').spec;
  return { ...fields, id, ...given({ result: read?.id === id && 'value' in read ? read.value : undefined }) };
}

export function refusalOfCancel(
  state: FleetState,
  caller: Task,
  to: Address,
  isForced = false,
): Refusal | null {
  const task = requestedTaskAt(state, { to, once: true });
  if (task === undefined) return notFound(state, to);
  if (task === caller) return refused('CONFLICT', 'a task cannot cancel itself; return or throw instead');
  if (isEnded(task))
    return owesCleanup(state, task)
      ? null
      : refused('ALREADY_ENDED', `task ${task.spec.id} is ${task.status}`);
  return isForced ? null : (refusalToDiscard(task, 'cancel') ?? refusalToEndInstance(task));
}

/** Earlier changes of the same report may have ended the task. */
export function cancelOther(context: DecisionContext, caller: Task, to: Address): void {
  const task = otherTaskAt(context.state, to);
  if (task === undefined) return;
  const asked = { reason: `requested by task ${caller.spec.id}` };
  if (!isEnded(task)) cancelOpen(context, task, asked);
  else if (owesCleanup(context.state, task)) cleanUpFailed(context, task, asked);
}
