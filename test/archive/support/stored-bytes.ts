/** Searches a simulated fleet's three streams for a text, also inside deflated blocks and the pages of snapshots. */
import { inflateRawSync } from 'node:zlib';
import { decodeTrusted } from '../../../src/wire/encoding/msgpack.ts';

/** The names of the streams that hold the text. */
export function streamsWith(ledger, text) {
  const streams = {
    ledger: ledger.entries.map(({ data }) => data),
    snapshots: ledger.snapshots.names.map((name) => snapshotBytes(ledger.snapshots, name)),
    values: [...(ledger.values.contents?.messages.values() ?? [])],
  };
  return Object.keys(streams).filter((name) => holds(streams[name], text));
}

function snapshotBytes(shelf, name) {
  const chunks = [];
  for (let part; (part = shelf.part({ name, chunk: chunks.length })) !== null;) chunks.push(part.data);
  return Buffer.concat(chunks);
}

function holds(value, text) {
  if (!(value instanceof Uint8Array))
    return (
      typeof value === 'object' && value !== null && Object.values(value).some((each) => holds(each, text))
    );
  if (Buffer.from(value).includes(text)) return true;
  return [inflateRawSync, decodeTrusted].some((unpack) => holds(unpacked(unpack, value), text));
}

/** Null if the bytes do not have that encoding. */
function unpacked(unpack, data) {
  try {
    return unpack(data);
  } catch {
    return null;
  }
}
