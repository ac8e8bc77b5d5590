/** The events after which a pending task may no longer belong in its queue. */
import { isXStateType } from '../../base/actor-tasks.ts';
import type { EventOf, LedgerEvent } from '../../base/events.ts';
import type { Task } from '../../base/state.ts';
import { neededVersion } from '../../versions/task-versions.ts';

/** A task needs the feature `durable` from its first message on, and any message may need more, or raise its version. */
export function changesRequirement(
  task: Task,
  { number, version, messageType }: EventOf<'task.messaged'>,
): boolean {
  return (
    number === 1 ||
    task.durable?.large !== undefined ||
    isXStateType(messageType) ||
    (version !== undefined && version > neededVersion(task, number))
  );
}

/** Whether the event can take a task out of `pending` without placement having chosen it. */
export function endsWait(event: LedgerEvent): boolean {
  if (event.type === 'task.failed') return event.end === null;
  return event.type === 'task.cancelled' || event.type === 'task.attemptResumed';
}
