/** The leader's part in the messages that leave with a method's state: see `src/sdk/steps/journal/held-sends.ts`. */
import { refused, type Refusal } from '../base/decision.ts';
import type { FleetState, Task } from '../base/state.ts';
import { isReminder, type AddressedMessage } from '../tasks/decide-send.ts';
import { recipientOf, taskAt } from '../tasks/recipients.ts';
import { kindOfType, knownKindOf } from '../types/announced-kinds.ts';
import { HOLD_FIELD } from '../workflows/step-kinds.ts';

const toBeHeld = refused('CONFLICT', 'the recipient is an actor: hold the message until its call ends', [
  { field: HOLD_FIELD, message: 'applies' },
]);

/** Call after every other check. Returns a message to its sender, who has asked to hold it. */
export function refusalToSendNow(
  state: FleetState,
  sender: Task,
  sends: readonly AddressedMessage[],
): Refusal | null {
  const isHeld = (each: AddressedMessage): boolean =>
    each.hold === 'always' || (each.hold === 'ifActor' && goesToActor(state, sender, each));
  return sends.some(isHeld) ? toBeHeld : null;
}

/** A message that was held has passed its checks, and its method can catch no refusal any more. Only reminders are counted together. */
export function needsChecks(state: FleetState, outgoing: AddressedMessage): boolean {
  return (
    outgoing.hold !== 'over' || (isReminder(outgoing) && recipientOf(state, outgoing).kind === 'accepted')
  );
}

/** A bare handler's own type is one of actors, or it would hold nothing. */
function goesToActor(state: FleetState, sender: Task, outgoing: AddressedMessage): boolean {
  const task = taskAt(state, outgoing);
  const type = (task?.spec ?? outgoing.start)?.type;
  if (type === undefined) return false;
  const kind = task === undefined ? kindOfType(state, type) : knownKindOf(state, task);
  return kind === 'actor' || type === sender.spec.type;
}
