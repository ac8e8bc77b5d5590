/**
 * Implements the Snapshots port over a store of parts, with the same code on NATS and in the simulation.
 *
 * Invariants:
 * - The manifest is stored after the last chunk is acknowledged. The save then lists the parts again, to detect a concurrent
 *   sweep that removed its chunks.
 * - Removal deletes the manifest first.
 * - A save times out well before an incomplete snapshot is old enough to be swept.
 */
import type {
  Clock,
  DropOutcome,
  ListOutcome,
  LoadOutcome,
  Random,
  SaveOutcome,
  Snapshots,
} from '../ports.ts';
import { attempt, Abandoned, inLanes, type Coroutine } from '../coroutine.ts';
import { chunkCount, contentHash, encodeManifest, type Manifest } from './manifest.ts';
import { LANES, sequenceOf, type PartStore } from './parts.ts';
import { byName, isListed, isWhole, leftoversOf, readManifest, surveySnapshots } from './survey.ts';

/** Timeout for a save. A load continues for as long as its chunks arrive. */
const TIMEOUT_MS = 120_000;

export interface SnapshotProtocolOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: { warn(fields: object, message: string): void };
  /** Largest snapshot. */
  readonly bytesMax: number;
  readonly chunkBytes: () => number;
  /** The largest chunk that can be loaded. Default: any. */
  readonly readableBytes?: () => number;
}

type NewSnapshot = Parameters<Snapshots['saveSnapshot']>[0];

/** A snapshot being saved or loaded. */
interface Transfer {
  readonly name: string;
  readonly data: Uint8Array;
  readonly manifest: Manifest;
  /** Null for a load. */
  readonly startedAt: number | null;
}

/** A chunk is missing or does not match its manifest. */
class BadChunk extends Error {}

/** The store lists a chunk, and cannot read it. */
class UnreadableChunk extends Error {}

export class SnapshotProtocol implements Snapshots {
  readonly #store: PartStore;
  readonly #options: SnapshotProtocolOptions;
  #isPrepared = false;

  constructor(store: PartStore, options: SnapshotProtocolOptions) {
    this.#store = store;
    this.#options = options;
  }

  saveSnapshot(snapshot: NewSnapshot, done: (outcome: SaveOutcome) => void): void {
    this.#store.run(this.#save(snapshot), done);
  }

  listSnapshots(done: (outcome: ListOutcome) => void): void {
    this.#store.run(this.#list(), done);
  }

  loadSnapshot(name: string, done: (outcome: LoadOutcome) => void): void {
    this.#store.run(this.#load(name), done);
  }

  dropSnapshot(name: string, done: (outcome: DropOutcome) => void): void {
    this.#store.run(this.#drop(name), done);
  }

  *#save({ sequence, data }: NewSnapshot): Coroutine<SaveOutcome> {
    const { clock, random, bytesMax, chunkBytes } = this.#options;
    if (data.length > bytesMax) return { kind: 'tooLarge', bytesMax };
    const startedAt = clock.now();
    if (!this.#isPrepared && this.#store.prepare !== undefined) yield* this.#store.prepare();
    this.#isPrepared = true;
    yield* this.#sweep();
    const name = `${sequence}-${random.id()}`;
    const hash = yield* contentHash(data, clock);
    const manifest = { sequence, bytes: data.length, chunkBytes: chunkBytes(), hash };
    const unwritten = yield* attempt(this.#writeChunks({ name, data, manifest, startedAt }));
    if (unwritten !== undefined) yield* this.#dropUnseen(name);
    const unshown = unwritten ?? (yield* attempt(this.#show(name, manifest)));
    if (unshown === undefined) return { kind: 'saved', name, hash };
    // The store may have been deleted or replaced, so verify it before the next save.
    this.#isPrepared = false;
    return unshown;
  }

  *#sweep(): Coroutine<void> {
    const survey = yield* surveySnapshots(this.#store);
    for (const name of yield* leftoversOf(this.#store, survey)) {
      this.#options.log.warn({ snapshot: name }, 'removing an incomplete snapshot');
      yield* this.#drop(name);
    }
  }

  *#writeChunks(transfer: Transfer): Coroutine<undefined> {
    const { name, startedAt } = transfer;
    yield* this.#eachChunk(transfer, (chunk, bytes) => this.#store.store({ name, chunk }, bytes));
    this.#giveUpIfLate(startedAt);
  }

  *#dropUnseen(name: string): Coroutine<void> {
    const dropped = yield* attempt(this.#drop(name));
    if (dropped.kind === 'dropped') return;
    this.#options.log.warn(
      { snapshot: name, reason: dropped.reason },
      'failed to remove an incomplete snapshot',
    );
  }

  /** Stores the manifest. Others may rely on the snapshot from then on, so it is not dropped even if this step fails. */
  *#show(name: string, manifest: Manifest): Coroutine<undefined> {
    yield* this.#store.store({ name, chunk: null }, encodeManifest(manifest));
    const { parts } = yield* this.#store.find(name);
    if (!byName(parts).some((held) => isWhole(held, manifest)))
      throw new Abandoned('parts of it were removed while it was being saved');
  }

  *#list(): Coroutine<ListOutcome> {
    const { complete, incomplete, unreadable } = yield* surveySnapshots(this.#store);
    const named = (name: string) => ({ name, sequence: sequenceOf(name) ?? 0 });
    return {
      kind: 'snapshots',
      snapshots: complete,
      ...(unreadable.length > 0 && { unreadable: unreadable.map(named) }),
      ...(incomplete.length > 0 && { incomplete: incomplete.map(({ name }) => named(name)) }),
    };
  }

  *#load(name: string): Coroutine<LoadOutcome> {
    if (sequenceOf(name) === null) return { kind: 'missing' };
    const read = yield* readManifest(this.#store, name);
    if (read.kind !== 'manifest') return read;
    const { manifest } = read;
    const { clock, log, readableBytes = () => Infinity } = this.#options;
    if (Math.min(manifest.bytes, manifest.chunkBytes) > readableBytes()) {
      const reason = "a snapshot's parts exceed the max_payload of this leaf node; raise it";
      log.warn({ snapshot: name }, reason);
      throw new Abandoned(reason);
    }
    const data = new Uint8Array(manifest.bytes);
    const transfer = { name, data, manifest, startedAt: null };
    try {
      yield* this.#eachChunk(transfer, (chunk, into) => this.#readChunk(name, chunk, into));
    } catch (error) {
      if (error instanceof UnreadableChunk) return { kind: 'unreadable' };
      if (!(error instanceof BadChunk)) throw error;
      // Another process may have dropped the snapshot meanwhile, which is not corruption.
      const again = yield* readManifest(this.#store, name);
      return again.kind === 'manifest' ? { kind: 'corrupt', reason: error.message } : again;
    }
    if ((yield* contentHash(data, clock)) === manifest.hash) return { kind: 'snapshot', data };
    return { kind: 'corrupt', reason: 'its contents do not match its hash' };
  }

  *#readChunk(name: string, chunk: number, into: Uint8Array): Coroutine<void> {
    const read = yield* this.#store.read({ name, chunk });
    if (read === null && (yield* isListed(this.#store, { name, chunk }))) throw new UnreadableChunk();
    if (read === null) throw new BadChunk(`its chunk ${chunk} is gone`);
    if (read.data.length !== into.length) throw new BadChunk(`its chunk ${chunk} has the wrong length`);
    into.set(read.data);
  }

  *#drop(name: string): Coroutine<DropOutcome> {
    if (sequenceOf(name) === null) return { kind: 'dropped' };
    yield* this.#store.remove(name, 'manifest');
    yield* this.#store.remove(name, 'all');
    return { kind: 'dropped' };
  }

  /** Calls `step` with each chunk's index and its slice of the data. */
  #eachChunk(
    transfer: Transfer,
    step: (chunk: number, bytes: Uint8Array) => Coroutine<void>,
  ): Coroutine<void> {
    const { data, manifest, startedAt } = transfer;
    return inLanes(Array(chunkCount(manifest)).keys(), LANES, (chunk) => {
      this.#giveUpIfLate(startedAt);
      return step(chunk, data.subarray(chunk * manifest.chunkBytes, (chunk + 1) * manifest.chunkBytes));
    });
  }

  #giveUpIfLate(startedAt: number | null): void {
    if (startedAt === null || this.#options.clock.now() - startedAt < TIMEOUT_MS) return;
    throw new Abandoned(`not done within ${TIMEOUT_MS} ms`);
  }
}
