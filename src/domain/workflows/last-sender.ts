/** The verified sender of the last message that a run has read, who cannot be the only approver of its next `ask`. */
import { formatFor } from '../base/format-table.ts';
import type { FleetState, Task } from '../base/state.ts';
import type { LastSender } from './workflow-state.ts';

/** Call while the messages with the numbers in `read` are still in the mailbox. Not for an actor, whose calls have their own submitters. */
export function senderAfter(
  { format }: FleetState,
  { spec, durable }: Task,
  read: readonly number[] = [],
): LastSender | undefined {
  let last = durable?.lastSender;
  if (format < formatFor.requesters) return last;
  for (const number of read) {
    const message = durable?.mailbox.get(number);
    if (message?.kind !== 'sent') continue;
    const { submitter } = message;
    if (submitter?.isVerified === true) {
      const isSubmitter = spec.submitter?.isVerified === true && spec.submitter.name === submitter.name;
      last = isSubmitter ? undefined : { name: submitter.name, number };
    }
    // A message that a repair has put back has lost its sender.
    else if (last !== undefined && number > last.number) last = undefined;
  }
  return last;
}
