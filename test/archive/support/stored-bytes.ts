/** Searches a simulated fleet's three streams for a text, also inside deflated blocks and the pages of snapshots. */
import { inflateRawSync } from 'node:zlib';
import { decodeTrusted } from '../../../src/wire/encoding/msgpack.ts';

/** The names of the streams that hold the text. */
export function streamsWith(ledger, text) {
  const streams = {
    ledger: ledger.entries.map(({ data }) => data),
    snapshots: ledger.snapshots.names.flatMap((name) => partsOfSnapshot(ledger.snapshots, name)),
    values: [...(ledger.values.contents?.messages.values() ?? [])],
  };
  return Object.keys(streams).filter((name) => streams[name].some((data) => holds(data, text)));
}

/** The whole snapshot, and each of its pages. */
function partsOfSnapshot(shelf, name) {
  const chunks = [];
  for (let part; (part = shelf.part({ name, chunk: chunks.length })) !== null;) chunks.push(part.data);
  const whole = Buffer.concat(chunks);
  return [whole, ...binariesIn(decodeTrusted(whole))];
}

function binariesIn(value) {
  if (value instanceof Uint8Array) return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(binariesIn) : [];
}

function holds(data, text) {
  return Buffer.from(data).includes(text) || inflated(data)?.includes(text) === true;
}

/** Null if the bytes are not deflated. */
function inflated(data) {
  try {
    return inflateRawSync(data);
  } catch {
    return null;
  }
}
