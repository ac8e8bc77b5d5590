/**
 * Proves from a backup's files alone that a fleet can continue from them:
 *
 * 1. The ledger has no gap, and its hash chain is unbroken.
 * 2. A snapshot that matches its digest and the chain covers the purged entries, and no snapshot is newer than the ledger.
 * 3. The entries after that snapshot can be applied.
 * 4. The value stream is the one that the resulting state names, and has every record that this state needs, with the right digest.
 *
 * The dumps are read as streams. Memory holds one snapshot and the fleet's state.
 */
import { charts } from '../../../actors/table.ts';
import type { FleetState } from '../../domain/base/state.ts';
import { apply, beginEntry, leaderOf } from '../../domain/fleet/apply.ts';
import { emptyState } from '../../domain/fleet/empty-state.ts';
import type { Restored } from '../../domain/fleet/snapshot.ts';
import { NewerFormat } from '../../domain/formats/format.ts';
import { bySequence, holdersOf, needsOfSegments, needsOfRecords } from '../../domain/values/needs.ts';
import { mismatchOf } from '../../domain/values/stream-capacity.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { namesAndRest } from '../../lib/name-list.ts';
import { sumOf } from '../../lib/sum.ts';
import { DamagedDump } from '../../nats/backup/s2.ts';
import { rangeOf } from '../../nats/backup/stream-admin.ts';
import { messagesOf, type DumpedMessage } from '../../nats/backup/stream-dump.ts';
import type { ShowBytes } from '../../nats/backup/stream-transfer.ts';
import { densityGauge } from '../../nats/backup/upload-chunks.ts';
import { snapshotSubjectsOf } from '../../nats/ledger/snapshot-subjects.ts';
import { streamIdIn, streamTable, type StreamKind } from '../../nats/streams/stream-table.ts';
import { readSnapshot } from '../../runtime/ledger/snapshot-loader.ts';
import { silentLog } from '../../runtime/messaging/log.ts';
import { partIn } from '../../runtime/values/records.ts';
import { chunkCount, decodeManifest, type Manifest } from '../../snapshots/manifest.ts';
import { hashOf, recordOf } from '../../wire/encoding/entry.ts';
import type { Copies, MessageRange, MessageRanges } from './backup-folder.ts';
import { plainBytes, type Opener } from './stored-bytes.ts';
import { UNSEALED } from '../../domain/base/key-ids.ts';
import type { FrameBinding } from '../../sealing/frame.ts';
import { storedKeyOf } from '../../sealing/stored.ts';

/** The copies do not add up to a fleet. */
export class Inconsistent extends Error {}

export interface Verified {
  readonly ranges: MessageRanges;
  /** Ledger time of the last entry, in Unix milliseconds; 0 if there is none. */
  readonly lastAt: number;
  /** The streams that have many small messages in a row. */
  readonly dense: readonly StreamKind[];
  /** The size of the largest message, without its headers. */
  readonly messageBytesMax: number;
  /** The encryption keys that a fleet needs to continue from the copies. Absent if nothing is sealed. */
  readonly keyIds?: readonly string[];
}

/** Throws `Inconsistent`, `NO_KEY`, and `NewerFormat` for the data of a newer release. */
export async function verifyCopies(copies: Copies, opener: Opener, show: ShowBytes): Promise<Verified> {
  const reader = new CopyReader(copies, opener, show);
  const snapshots = await listSnapshots(reader, opener.fleet);
  const state = await replayLedger(reader, snapshots);
  await checkValues(reader, state);
  return {
    ranges: reader.ranges,
    lastAt: state.at,
    dense: [...reader.dense],
    messageBytesMax: reader.messageBytesMax,
    ...([...reader.keyIds].some((id) => id !== UNSEALED) && { keyIds: [...reader.keyIds] }),
  };
}

/** Reads the dumps, and notes the range of each. */
class CopyReader {
  readonly copies: Copies;
  readonly ranges: Partial<Record<StreamKind, MessageRange>> = {};
  readonly dense = new Set<StreamKind>();
  /** Of the messages that were opened. */
  readonly keyIds = new Set<string>();
  messageBytesMax = 0;
  readonly #opener: Opener;
  readonly #show: ShowBytes;
  readonly #total: number;
  #done = 0;

  constructor(copies: Copies, opener: Opener, show: ShowBytes) {
    this.#opener = opener;
    this.copies = copies;
    this.#show = show;
    this.#total = sumOf(Object.values(copies), ({ description }) => Number(description.state['bytes']));
  }

  open(bound: Omit<FrameBinding, 'fleet'>, data: Uint8Array, what: string): Uint8Array {
    const keyId = storedKeyOf(data);
    // A plain value is read with any list of keys.
    if (keyId !== null && (keyId !== UNSEALED || bound.kind !== 'value')) this.keyIds.add(keyId);
    return plainBytes(this.#opener, bound, data, what);
  }

  /** Nothing if the backup lacks the stream. */
  async *messages(kind: StreamKind): AsyncGenerator<DumpedMessage, void> {
    const copy = this.copies[kind];
    if (copy === undefined) return;
    const described = rangeOf(copy.description);
    const isCounted = this.ranges[kind] === undefined;
    const isDense = densityGauge();
    let first: number | null = null;
    let { last } = described;
    try {
      for await (const message of messagesOf(copy.path, described.first)) {
        if (message.data !== null) {
          first ??= message.sequence;
          last = Math.max(last, message.sequence);
          this.messageBytesMax = Math.max(this.messageBytesMax, message.data.length);
          if (isDense(message.data.length)) this.dense.add(kind);
          if (isCounted) this.#show(Math.min((this.#done += message.data.length), this.#total), this.#total);
        }
        yield message;
      }
    } catch (error) {
      if (!(error instanceof DamagedDump)) throw error;
      throw new Inconsistent(`the archive of the ${streamTable[kind].title} ${error.message}`);
    }
    this.ranges[kind] = { first: first ?? last + 1, last };
  }
}

interface CopiedSnapshot extends Manifest {
  readonly name: string;
  /** The index of each chunk, by its sequence in the stream. */
  readonly chunks: ReadonlyMap<number, number>;
}

/** The complete snapshots, newest first. */
async function listSnapshots(reader: CopyReader, fleet: string): Promise<CopiedSnapshot[]> {
  const subjects = snapshotSubjectsOf(fleet);
  const manifests = new Map<number, Manifest & { readonly name: string }>();
  const chunksByName = new Map<string, Map<number, number>>();
  for await (const { sequence, subject, data } of reader.messages('snapshots')) {
    const part = subjects.partOf(subject);
    if (data === null) for (const each of [manifests, ...chunksByName.values()]) each.delete(sequence);
    else if (part?.chunk === null) {
      const manifest = decodeManifest(data);
      if (manifest !== null) manifests.set(sequence, { ...manifest, name: part.name });
    } else if (part !== null)
      chunksByName.getOrInsertComputed(part.name, () => new Map()).set(sequence, part.chunk);
  }
  return [...manifests.values()]
    .map((manifest) => ({
      ...manifest,
      chunks: chunksByName.get(manifest.name) ?? new Map<number, number>(),
    }))
    .filter((snapshot) => snapshot.chunks.size === chunkCount(snapshot))
    .sort((a, b) => b.sequence - a.sequence);
}

/** Null if the snapshot is damaged. */
async function loadSnapshot(reader: CopyReader, snapshot: CopiedSnapshot): Promise<Restored | null> {
  const bytes = Buffer.alloc(snapshot.bytes);
  for await (const { sequence, data } of reader.messages('snapshots')) {
    const index = snapshot.chunks.get(sequence);
    if (index !== undefined) data?.copy(bytes, Math.min(index * snapshot.chunkBytes, bytes.length));
  }
  if (hashOf(bytes) !== snapshot.hash) return null;
  const plain = reader.open(
    { kind: 'snapshot', place: snapshot.sequence },
    bytes,
    `snapshot ${snapshot.name}`,
  );
  const read = readSnapshot(plain, snapshot, silentLog);
  if (read instanceof NewerFormat) throw read;
  return read;
}

/** The state from which an agent would replay a ledger that begins with this entry. Like an agent, it skips snapshots of other ledgers. */
async function baseOf(
  reader: CopyReader,
  snapshots: readonly CopiedSnapshot[],
  first: { readonly sequence: number; readonly genesis: string },
): Promise<Pick<Restored, 'state' | 'lastHash'>> {
  for (const snapshot of snapshots.filter(({ sequence }) => sequence + 1 >= first.sequence)) {
    const restored = await loadSnapshot(reader, snapshot);
    if (restored?.state.genesis === first.genesis) return restored;
  }
  if (first.sequence === 1) return { state: emptyState(), lastHash: '' };
  throw new Inconsistent(
    `the ledger begins at entry ${first.sequence}, and no snapshot covers the entries before it`,
  );
}

async function replayLedger(reader: CopyReader, snapshots: readonly CopiedSnapshot[]): Promise<FleetState> {
  let base: Awaited<ReturnType<typeof baseOf>> | null = null;
  let baseSequence = 0;
  let previous: { readonly sequence: number; readonly hash: string } | null = null;
  for await (const { sequence, data } of reader.messages('ledger')) {
    if (data === null) throw new Inconsistent(`entry ${sequence} of the ledger was deleted`);
    // The state may keep views of an entry's bytes, and the reader reuses its buffer.
    const plain = reader.open(
      { kind: 'entry', place: sequence },
      Buffer.from(data),
      `entry ${sequence} of the ledger`,
    );
    const { entry, hash, newerFormat } = recordOf(sequence, plain);
    if (entry === null)
      throw newerFormat ?? new Inconsistent(`entry ${sequence} of the ledger cannot be decoded`);
    if (base === null) {
      base = await baseOf(reader, snapshots, { sequence, genesis: entry.genesis });
      baseSequence = base.state.sequence;
    }
    if (previous !== null && sequence !== previous.sequence + 1) throw missingEntry(previous.sequence + 1);
    const isChained =
      (previous === null || entry.previous === previous.hash) &&
      (sequence !== baseSequence || hash === base.lastHash) &&
      (sequence !== baseSequence + 1 || entry.previous === base.lastHash);
    if (!isChained)
      throw new Inconsistent(`entry ${sequence} of the ledger does not continue the hash chain`);
    previous = { sequence, hash };
    if (sequence <= baseSequence) continue;
    try {
      beginEntry(base.state, { sequence, term: entry.term, at: entry.at, events: entry.events });
      for (const event of entry.events) apply(base.state, event, leaderOf(entry), charts);
    } catch (error) {
      if (error instanceof NewerFormat) throw error;
      throw new Inconsistent(`entry ${sequence} of the ledger cannot be applied: ${errorMessage(error)}`);
    }
  }
  const last = previous?.sequence ?? 0;
  if (last < rangeOf(reader.copies.ledger.description).last) throw missingEntry(last + 1);
  if (baseSequence > last)
    throw new Inconsistent(
      `the snapshot of entry ${baseSequence} is newer than the ledger, which ends at ${last}`,
    );
  return base?.state ?? emptyState();
}

function missingEntry(sequence: number): Inconsistent {
  return new Inconsistent(`entry ${sequence} of the ledger is missing`);
}

async function checkValues(reader: CopyReader, state: FleetState): Promise<void> {
  const needs = needsOfRecords(state);
  if (state.packs.size > 0) for (const task of state.tasks.values()) needs.push(...needsOfSegments(task));
  const unmet = bySequence(needs);
  const damaged = new Set<number>();
  for await (const { sequence, data } of reader.messages('values')) {
    const its = unmet.get(sequence);
    if (data === null || its === undefined) continue;
    const place = state.valueStream?.id ?? '';
    const plain = reader.open({ kind: 'value', place }, data, `message ${sequence} of the value stream`);
    if (its.some(({ part }) => typeof partIn(plain, part) === 'string')) damaged.add(sequence);
    else unmet.delete(sequence);
  }
  const [copy, range] = [reader.copies.values, reader.ranges.values];
  const found = copy && range && { ...range, id: streamIdIn(copy.description.config), bytes: 0, bytesMax: 0 };
  const mismatch = mismatchOf(state, found ?? null, state.valueStream?.last ?? 0);
  if (mismatch !== null) throw new Inconsistent(`the value stream ${mismatch}`);
  const [failed] = unmet;
  if (failed === undefined) return;
  const [sequence, its] = failed;
  const flaw = damaged.has(sequence) ? 'does not match its digest' : 'is missing';
  const holders = namesAndRest(holdersOf(state, its));
  throw new Inconsistent(`message ${sequence} of the value stream, which is needed by ${holders}, ${flaw}`);
}
