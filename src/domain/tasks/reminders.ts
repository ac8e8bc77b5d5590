/**
 * Finds, limits and cancels reminders. A reminder is a delayed message with a time. Those of one task form a backlog of their own, so that
 * they hold up no other message, and `src/domain/messages/` delivers them like those of any backlog.
 */
import { sumOf } from '../../lib/sum.ts';
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { ledgerForm, type DecidedValue } from '../base/stored-value.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { REMINDERS_BYTES_MAX, REMINDERS_MAX } from '../base/workflow-bounds.ts';
import { firstIdOf, latestOf } from '../workflows/chains.ts';
import { fieldBytes, type Attachments } from '../base/message-fields.ts';

interface Reminder extends Attachments {
  readonly data: DecidedValue;
}

/** A task's successors share the key. It has no space, so it is never that of a name. */
export function remindersKeyOf(state: FleetState, id: TaskId): string {
  return `reminders:${firstIdOf(state, id)}`;
}

function remindersOf(state: FleetState, task: Task | null | undefined): readonly Reminder[] {
  return (task && state.backlogs.get(remindersKeyOf(state, task.spec.id))?.messages) ?? [];
}

/**
 * Whether the task gets its reminders when they fall due, and holds them for its sources itself. An instance does, so that its later events
 * wait behind them. The leader holds the reminders of other tasks, whose calls and messages go on meanwhile.
 */
export function holdsOwnReminders({ sources }: FleetState, { kind, spec }: Task): boolean {
  return (
    kind === 'machine' && sources.values().some(({ feeds }) => feeds?.some(({ type }) => type === spec.type))
  );
}

/** The refusal is lasting, because a sender that waited for capacity might wait for years. `task` is null if it is yet to start. */
export function refusalOfReminders(
  state: FleetState,
  deliveries: readonly { readonly task: Task | null; readonly reminders?: readonly Reminder[] }[],
): Refusal | null {
  for (const { task, reminders } of deliveries) {
    if (reminders === undefined) continue;
    const kept = new Map(
      [...remindersOf(state, task), ...reminders].map((each, i) => [each.reminder ?? i, each]),
    );
    const bytes = sumOf(
      kept.values(),
      (each) => valueBytes(ledgerForm(each.data)) + fieldBytes('reminders', each),
    );
    if (kept.size > REMINDERS_MAX || bytes > REMINDERS_BYTES_MAX)
      return refused(
        'TOO_LARGE',
        `the task would have ${kept.size} reminders of ${bytes} bytes, and the limit is ${REMINDERS_MAX} reminders or ${REMINDERS_BYTES_MAX} bytes; cancel or replace some`,
      );
  }
  return null;
}

/** The tasks that have a reminder which needs more than this version. */
export function remindedAbove(state: FleetState, version: number): ReadonlySet<TaskId> {
  const ids = new Set<TaskId>();
  for (const { messages } of state.backlogs.values()) {
    const newer = messages.find(({ dueAt, minVersion = 0 }) => dueAt !== undefined && minVersion > version);
    const task = newer && latestOf(state, newer.id);
    if (task !== undefined) ids.add(task.spec.id);
  }
  return ids;
}

export function hasReminder(state: FleetState, task: Task | undefined, name: string): task is Task {
  return remindersOf(state, task).some(({ reminder }) => reminder === name);
}

/** Does nothing if there is no such task or reminder. */
export function cancelReminder(context: DecisionContext, task: Task | undefined, reminder: string): void {
  if (!hasReminder(context.state, task, reminder)) return;
  const { id } = task.spec;
  context.emit({ type: 'reminder.cancelled', backlog: remindersKeyOf(context.state, id), id, reminder });
}
