/** Where a message that a consumer has delivered is in its stream. */

export interface DeliveryPosition {
  readonly sequence: number;
  readonly delivery: number;
  /** Number of messages that followed it in the stream when it was sent. */
  readonly backlog: number;
  /** When the stream stored it, in Unix milliseconds. */
  readonly time: number;
  /** The nanoseconds after `time`. */
  readonly nanos: number;
}

/**
 * Parses a delivery's position from its reply subject, or returns null if the subject is not of the form
 * `$JS.ACK.<stream>.<consumer>.<deliveries>.<stream sequence>.<consumer sequence>.<time>.<pending>`. The longer form has a
 * domain and an account hash after `ACK`, and possibly one more token at the end.
 */
export function positionOf(reply: string | null): DeliveryPosition | null {
  if (reply?.startsWith('$JS.ACK.') !== true) return null;
  const tokens = reply.split('.');
  const at = tokens.length === 9 ? 5 : 7;
  const sequence = Number(tokens[at]);
  const delivery = Number(tokens[at + 1]);
  const isValid = Number.isSafeInteger(sequence) && Number.isSafeInteger(delivery);
  const time = Number(tokens[at + 2]?.slice(0, -6));
  const nanos = Number(tokens[at + 2]?.slice(-6));
  return isValid ? { sequence, delivery, backlog: Number(tokens[at + 3]), time, nanos } : null;
}
