/** Encodes the body of a request to the leader. */
import { guardAgainstFormat1Leader } from '../compat/format-1/leader.ts';
import { ConclaveError } from '../domain/model/errors.ts';
import { isRecord } from '../domain/model/fields.ts';
import { LARGE_VALUE_HINT } from '../domain/model/large-values.ts';
import { DEPTH_MAX, encode } from '../wire/codec.ts';
import { packed } from '../wire/packed.ts';
import { plain } from '../wire/plain.ts';
import type { ApiVerb } from '../wire/verbs.ts';

/** What the body says, as it will arrive. Throws `INVALID` with every field that would not, or `TOO_LARGE`. */
export function messageOf(verb: ApiVerb, body: object, bytesMax: number): Uint8Array {
  // Texts and numbers may take less than they seem to: how much it is in the end, the bytes say.
  const sent = plain(body, { depthMax: DEPTH_MAX, bytesMax: 4 * bytesMax });
  if (verb === 'submit') packPayloads(sent);
  if (isRecord(sent)) guardAgainstFormat1Leader(sent);
  const data = encode(sent, 'columns');
  if (data.length <= bytesMax) return data;
  throw new ConclaveError(
    'TOO_LARGE',
    `the message has ${data.length} bytes; NATS takes ${bytesMax}; ${LARGE_VALUE_HINT}`,
  );
}

/** In the copy of one task, or of a list of them. What is no task is refused by the leader. */
function packPayloads(copy: unknown): void {
  if (!isRecord(copy)) return;
  const sent: { payload?: unknown; tasks?: unknown } = copy;
  if (Array.isArray(sent.tasks)) for (const task of sent.tasks) packPayloads(task);
  else if (sent.payload !== undefined) sent.payload = packed(sent.payload);
}
