/** Looks into a simulated fleet's three streams, also inside deflated blocks and the pages of snapshots. */
import { inflateRawSync } from 'node:zlib';
import { liveRowsOf } from '../../../src/domain/archive/blocks.ts';
import { decodeBlock, decodeRow } from '../../../src/wire/encoding/block.ts';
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

/** The packs of which the state counts other bytes for cold rows than those rows refer to. */
export function miscountedPacks(state, shelf) {
  const referred = new Map();
  for (const block of state.blocks.values()) {
    if (block.logBytes === undefined) continue;
    const rows = decodeBlock(shelf.contents.messages.get(block.record.sequence));
    const segments = liveRowsOf(block).flatMap((index) => decodeRow(rows[index]).segments ?? []);
    for (const { sequence, length } of segments.flatMap(({ parts }) => parts))
      referred.set(sequence, (referred.get(sequence) ?? 0) + length);
  }
  return [...state.packs.values()].filter(
    ({ sequence, coldBytes, isEvicted }) => isEvicted !== true && coldBytes !== referred.get(sequence),
  );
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
    return data[0] === 0xff ? Buffer.concat(decodeBlock(data)) : inflateRawSync(data);
  } catch {
    return null;
  }
}
