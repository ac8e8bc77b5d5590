/** A message from a source counts with its time in the stream, so it may come before others that were stored earlier. */
import type { MailboxMessage } from '../../../wire/messages/workflows.ts';

/**
 * Sorts messages that are in ledger order by their times. Those of one source keep their order, and so do those of none. Returns the same
 * list if nothing moves.
 */
export function inTimeOrder<Message extends MailboxMessage>(
  messages: readonly Message[],
): readonly Message[] {
  if (messages.length < 2 || messages.every(({ at }, i) => at >= (messages[i - 1]?.at ?? 0))) return messages;
  const latest = new Map<string | undefined, number>();
  const timed = messages.map((message) => {
    const source = message.kind === 'sent' ? message.routed?.source : undefined;
    const at = Math.max(message.at, latest.get(source) ?? 0);
    latest.set(source, at);
    return { message, at };
  });
  return timed.sort((a, b) => a.at - b.at).map(({ message }) => message);
}
