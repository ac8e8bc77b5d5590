/** Where a message that may be delayed can go now: into a mailbox, into its recipient's backlog, or nowhere. */
import { HOLDER_WAIT_MS } from '../base/workflow-bounds.ts';
import { hasCapacityFor } from '../tasks/decide-send.ts';
import { taskAt } from '../tasks/recipients.ts';
import { lacksItsName } from '../workflows/names.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { wasNotApproved } from '../base/not-approved.ts';
import type { DecidedValue } from '../base/stored-value.ts';
import type { DelayedMessage, DropCause } from './messages-model.ts';

export type Route =
  | { readonly kind: 'store'; readonly task: Task }
  /** Nothing holds the name, and the message starts a task. */
  | { readonly kind: 'start' }
  | { readonly kind: 'room'; readonly task: Task }
  | { readonly kind: 'holder'; readonly until: number }
  | { readonly kind: 'drop'; readonly cause: DropCause };

/** Ignores the messages that are ahead of this one. `now` is a ledger time. */
export function routeOf(state: FleetState, message: DelayedMessage<DecidedValue>, now: number): Route {
  const { to, data, start, at } = message;
  const task = taskAt(state, { ...message, type: message.messageType });
  if (task !== undefined) {
    if (!takesMessages(state, task)) return { kind: 'drop', cause: 'ended' };
    // A message that is larger than a mailbox would otherwise wait for ever.
    const fits =
      (task.durable?.sent ?? 0) === 0 ||
      hasCapacityFor({
        task,
        type: message.messageType,
        count: 1,
        bytes: valueBytes(data) + valueBytes(start),
      });
    return { kind: fits ? 'store' : 'room', task };
  }
  if ('id' in to) return { kind: 'drop', cause: 'ended' };
  if (start !== undefined) return { kind: 'start' };
  const until = at + HOLDER_WAIT_MS;
  return now < until ? { kind: 'holder', until } : { kind: 'drop', cause: 'unheld' };
}

/** The message that leaves this backlog next. A reminder that repeats lets the others pass while its latest message is unread. */
export function nextIn(state: FleetState, key: string): DelayedMessage | undefined {
  return state.backlogs.get(key)?.messages.find((message) => !isUnread(state, message));
}

export function isUnread(state: FleetState, { to, unread }: DelayedMessage): boolean {
  return unread !== undefined && taskAt(state, { to })?.durable?.mailbox.has(unread) === true;
}

/** Whether the task is open, or has failed and can be retried. */
export function takesMessages(state: FleetState, task: Task): boolean {
  if (!isEnded(task)) return true;
  return task.status === 'failed' && !lacksItsName(state, task) && !wasNotApproved(task);
}
