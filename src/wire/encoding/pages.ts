/** The pages of a snapshot: MessagePack, compressed. The rows of similar tasks shrink to less than half. */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { decodeTrusted, encodeMsgpack } from './msgpack.ts';

export function encodePage(page: object): Uint8Array {
  return deflateRawSync(encodeMsgpack(page), { level: 1 });
}

/** Throws if the data is damaged. */
export function decodePage(data: Uint8Array): unknown {
  return decodeTrusted(inflateRawSync(data));
}
