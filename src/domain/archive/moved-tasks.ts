/** Tells the indexes of tasks which of them an event has taken out of the state, or put back. */
import type { EventOf, LedgerEvent } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';

const none: readonly TaskId[] = [];

/** The tasks that the event drops from memory or archives. */
export function tasksRemovedBy(event: LedgerEvent): readonly TaskId[] {
  return removesTasks(event) ? event.ids : none;
}

export function removesTasks(event: LedgerEvent): event is EventOf<'tasks.dropped' | 'archive.written'> {
  const { type } = event;
  return type === 'tasks.dropped' || type === 'archive.written';
}

export function taskRecalledBy(event: LedgerEvent): TaskId | undefined {
  return event.type === 'archive.recalled' && event.row.kind !== 'key' ? event.row.id : undefined;
}
