/** Finds the tasks that keep the messages which a task has refused: see `tasks/refused-messages.ts`. */
import { refusedMessageTypeOf } from '../base/refused-message.ts';
import type { FleetState, Task } from '../base/state.ts';

/** For reading only. It also lists those whose message a retry has delivered. */
export function refusedMessagesOf({ tasks, counts }: FleetState, { spec, durable }: Task): Task[] {
  if ((durable?.numbered ?? 0) === 0 || !counts.tasksByType.has(refusedMessageTypeOf(spec.type))) return [];
  return tasks.companionsOf(spec.id).filter((each) => each.spec.refused !== undefined);
}
