/**
 * Splits a large reply to `STREAM.MSG.GET` into its JSON and the stored message's bytes. Parsed as a whole, the base64 text would
 * twice become a string too large for V8's ordinary pages, which costs several times as much as decoding it.
 */

export interface SplitReply {
  /** The reply with an empty `message.data`. */
  readonly json: Uint8Array;
  readonly stored: Uint8Array;
}

/** Base64 characters that are decoded at a time: a multiple of 4. */
const SLICE_LENGTH = 65_536;
const replyStart = Buffer.from('{"type":"io.nats.jetstream.api.v1.stream_msg_get_response"');
const dataStart = Buffer.from(',"data":"');

/** Null for any other reply, and for one that is small or written in an unexpected way. */
export function splitStoredMessage({ buffer, byteOffset, length }: Uint8Array): SplitReply | null {
  if (length <= SLICE_LENGTH) return null;
  const reply = Buffer.from(buffer, byteOffset, length);
  const found = reply.subarray(0, replyStart.length).equals(replyStart) ? reply.indexOf(dataStart) : -1;
  const from = found + dataStart.length;
  const end = reply.indexOf('"', from);
  if (found < 0 || end < 0 || reply.includes('\\', from)) return null;
  const stored = Buffer.allocUnsafe(Math.ceil((3 * (end - from)) / 4));
  let written = 0;
  for (let at = from; at < end; at += SLICE_LENGTH)
    written += stored.write(
      reply.toString('latin1', at, Math.min(end, at + SLICE_LENGTH)),
      written,
      'base64',
    );
  return {
    json: Buffer.concat([reply.subarray(0, from), reply.subarray(end)]),
    stored: stored.subarray(0, written),
  };
}
