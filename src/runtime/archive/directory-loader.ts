/**
 * Keeps the directory of a leader or standby complete and small. It reads the summaries that no event has brought from index records, or
 * else rebuilds them from their blocks, and tries again for as long as any is missing. It handles one record at a time between other work.
 */
import type { IndexRecord } from '../../domain/archive/archive-model.ts';
import { indexRecordOf } from '../../domain/archive/index-records.ts';
import type { FleetState } from '../../domain/base/state.ts';
import type { Reference } from '../../domain/base/stored-value.ts';
import type { Clock, Ledger, LedgerConnection, OpenOutcome, ValueReadOutcome } from '../../ports.ts';
import { Abandoned, answerTo, attempt, available, inLanes, run, type Coroutine } from '../../coroutine.ts';
import { decodeTrusted } from '../../wire/encoding/msgpack.ts';
import { Timeout } from '../messaging/timeout.ts';
import { partIn, type Flaw } from '../values/records.ts';
import { Directory } from './directory.ts';
import type { RecordSource } from './reader.ts';
import { rebuildSummary, type IndexItem } from './summary.ts';

interface LoaderOptions {
  readonly clock: Clock;
  readonly ledger: Ledger;
  readonly replica: { readonly state: FleetState };
  /** False while the process sleeps or replays. Its state may then lack blocks that exist, and name records that are purged. */
  readonly isCurrent: () => boolean;
  /** The leader's access to the value stream, which reports failed reads in the fleet's health. Null unless this process leads. */
  readonly leaderSource: () => RecordSource | null;
  readonly onLoaded: () => void;
}

const LANES = 4;
/** The pause after a pass that left blocks missing. It grows with the failed reads, for each of which the broker may load a file. */
const RETRY_MS = 1_000;
const RETRY_MS_PER_FAILURE = 50;
const RETRY_MS_MAX = 30_000;
/** Entries that are swept or reserved between two pauses. */
const ENTRIES_AT_ONCE = 100_000;

export class DirectoryLoader {
  readonly directory: Directory;
  /** The ids of the index records that were unreadable at the latest try. A leader replaces them. */
  readonly flawedIndexes = new Set<number>();
  readonly #options: LoaderOptions;
  /** Null until there is something to do. */
  #timer: Timeout | null = null;
  /** Only a standby has one, and only while it loads. */
  #connection: LedgerConnection | null = null;
  #failures = 0;
  #isBusy = false;
  #isClosed = false;

  constructor(options: LoaderOptions) {
    this.#options = options;
    this.directory = new Directory(options.replica);
  }

  /** Call when the state has changed, or has become current. */
  update(): void {
    const hasWork = this.directory.missing.size > 0 || this.directory.isSweepDue;
    if (!hasWork || this.#isBusy || !this.#isWanted()) return;
    this.#isBusy = true;
    run(this.#pass(), () => {
      this.#isBusy = false;
      this.update();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.clear();
    this.#connection?.close();
  }

  #isWanted(): boolean {
    return !this.#isClosed && this.#options.isCurrent();
  }

  *#pass(): Coroutine<void> {
    const { directory } = this;
    yield* this.#pause(0);
    if (this.#isWanted() && directory.isSweepDue) yield* this.#inSlices(directory.sweep());
    if (!this.#isWanted() || directory.missing.size === 0) return;
    yield* this.#inSlices(directory.reserve());
    this.#failures = 0;
    yield* attempt(this.#load());
    this.#connection?.close();
    this.#connection = null;
    if (directory.missing.size > 0)
      yield* this.#pause(Math.min(RETRY_MS_MAX, RETRY_MS + this.#failures * RETRY_MS_PER_FAILURE));
    else if (this.#isWanted()) this.#options.onLoaded();
  }

  *#inSlices(steps: Iterable<number>): Coroutine<void> {
    let visited = 0;
    for (const entries of steps) {
      visited += entries;
      if (visited < ENTRIES_AT_ONCE) continue;
      visited = 0;
      yield* this.#pause(0);
    }
  }

  *#load(): Coroutine<void> {
    const { ledger, replica, leaderSource } = this.#options;
    if (leaderSource() === null) {
      const opened = yield* answerTo<OpenOutcome>((done) => ledger.connect(done));
      if (opened.kind !== 'opened') return;
      this.#connection = opened.connection;
    }
    const indexes = new Set<IndexRecord>();
    for (const id of this.directory.missing) {
      const block = replica.state.blocks.get(id);
      const index = block && indexRecordOf(replica.state, block);
      if (index !== undefined) indexes.add(index);
    }
    yield* inLanes(indexes.values(), LANES, (index) => this.#loadIndex(index));
    yield* inLanes([...this.directory.missing].values(), LANES, (id) => this.#loadBlock(id));
  }

  *#loadIndex({ id, record }: IndexRecord): Coroutine<void> {
    const data = yield* this.#read(record);
    if (typeof data === 'string') this.flawedIndexes.add(id);
    else {
      this.flawedIndexes.delete(id);
      for (const item of decodeTrusted(data) as IndexItem[]) this.directory.add(item);
    }
  }

  *#loadBlock(id: number): Coroutine<void> {
    const { blocks, genesis } = this.#options.replica.state;
    const record = blocks.get(id)?.record;
    if (record === undefined) return;
    const data = yield* this.#read(record);
    if (typeof data === 'string') this.#failures += 1;
    else this.directory.add([id, record.hash, rebuildSummary(genesis, data)]);
  }

  /** A record whose encryption key is missing must not keep the others from loading. */
  *#read(record: Reference): Coroutine<Uint8Array | Flaw> {
    const read = yield* attempt(this.#fetch(record));
    if (typeof read === 'string' || read instanceof Uint8Array) return read;
    return read.missingKey === undefined ? available(read) : 'is missing';
  }

  *#fetch(record: Reference): Coroutine<Uint8Array | Flaw> {
    const { replica, leaderSource, clock } = this.#options;
    // Node reads a busy socket many times before it runs a timer, so the next request waits for those that are due.
    yield (done) => clock.setTimeout(() => done(null), 0);
    if (!this.#isWanted()) throw new Abandoned();
    const [source, stream] = [leaderSource(), this.#connection?.values];
    if (source !== null) return yield* source.read(record);
    if (stream === undefined) throw new Abandoned();
    const message = { id: replica.state.valueStream?.id ?? '', sequence: record.sequence };
    const read = available(yield* answerTo<ValueReadOutcome>((done) => stream.read(message, done)));
    return partIn(read.kind === 'message' ? read.data : null, record);
  }

  /** Never resumes once it is closed. */
  *#pause(ms: number): Coroutine<void> {
    const timer = (this.#timer ??= new Timeout(this.#options.clock));
    yield (done) => {
      if (!this.#isClosed) timer.set(ms, () => done(null));
    };
  }
}
