/**
 * A reminder can become due while the message that renews or cancels it is waiting or being handled, above all during an outage. That
 * message comes first in the task's order, so the report with its change also takes the reminder out of the mailbox. An attempt that has
 * already been shown the reminder skips it.
 */
import type { FleetState, Task } from '../base/state.ts';
import { taskAt } from '../tasks/recipients.ts';
import type { Removals, TaskChanges } from './changes.ts';

/** Adds to the messages that a task has `read` the due reminders that its report replaces or cancels. */
export function withStaleReminders(
  state: FleetState,
  task: Task,
  { sends, cancelReminders, call }: TaskChanges,
  read: Removals['read'],
): Removals['read'] {
  const { durable } = task;
  if (durable === undefined || (sends.length === 0 && cancelReminders === undefined)) return read;
  const names = new Set<string | undefined>();
  for (const { to, reminder } of [...sends, ...(cancelReminders ?? [])])
    if (reminder !== undefined && !('child' in to) && taskAt(state, { to }) === task) names.add(reminder);
  if (names.size === 0) return read;
  // A reminder's own call may renew it in a step, and must stay unread until its method ends.
  const current = call ?? durable.call;
  const stale = [...durable.mailbox.values()].filter(
    (each) => each.kind === 'sent' && names.has(each.reminder) && each.number !== current,
  );
  return [...new Set([...read, ...stale])];
}
