/** Read-only access to a ledger's bounds, snapshots and entries. Failures throw `NO_NATS`, or the error of a broken stream. */
import { ConclaveError } from '../../../domain/base/errors.ts';
import type {
  Ledger,
  LedgerConnection,
  StoredSnapshot,
  Unavailable,
  ValueReadOutcome,
} from '../../../ports.ts';
import { silentLog, type Log } from '../../messaging/log.ts';
import { Shortened, Unreadable, type Ends, type PastSource, type Sequences } from './source.ts';
import { attempt, run, answerTo } from '../../../coroutine.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { inspectValues, type ValuesReport } from '../../values/records.ts';

/**
 * Bytes per read. The broker sends several times this much before the read is stopped, and closes a connection that has too
 * much pending.
 */
const RUN_BYTES = 2_097_152;
/** Bytes per batch passed to the worker (at least one entry), so that no batch occupies it for long. */
const PIECE_BYTES = 262_144;
const PIECE_ENTRIES = 1_000;
/** One read-ahead buffer for a point-in-time query and one for the history summary. */
const RUNS_MAX = 2;

/** Entries that were read ahead and not yet requested. */
interface Run {
  /** Sequence of the first entry. */
  from: number;
  readonly entries: Uint8Array[];
}

export class LedgerSource implements PastSource {
  readonly log: Log;
  unreadableSnapshot: string | null = null;
  readonly #ledger: Ledger;
  #connection: Promise<LedgerConnection | null> | null = null;
  #runs: readonly Run[] = [];
  #isClosed = false;

  constructor(ledger: Ledger, log = silentLog) {
    this.#ledger = ledger;
    this.log = log;
  }

  /** Drops the entries that were read ahead. */
  forget(): void {
    this.#runs = [];
  }

  /** False until the fleet's first leader has created the ledger. */
  async exists(): Promise<boolean> {
    return (await this.#open()) !== null;
  }

  async ends(): Promise<Ends> {
    const connection = await this.#open();
    if (connection === null) return { first: 1, last: 0 };
    const bounds = await answerOf(connection.readBounds.bind(connection));
    if (bounds.kind === 'bounds') return { first: bounds.first, last: bounds.last };
    throw new ConclaveError('NO_NATS', `the ledger cannot be read: ${bounds.reason}`);
  }

  async snapshots(): Promise<readonly StoredSnapshot[]> {
    const store = (await this.#open())?.snapshots;
    if (store === undefined) return [];
    const listed = await answerOf(store.listSnapshots.bind(store));
    if (listed.kind === 'unavailable')
      throw new ConclaveError('NO_NATS', `the snapshots cannot be read: ${listed.reason}`);
    this.unreadableSnapshot = listed.unreadable?.[0]?.name ?? null;
    return listed.snapshots;
  }

  async snapshot(name: string): Promise<Uint8Array | null> {
    const store = (await this.#open())?.snapshots;
    if (store === undefined) return null;
    const loaded = await answerOf(store.loadSnapshot.bind(store, name));
    if (loaded.kind === 'unreadable') requireKey(`snapshot ${name}`, loaded);
    if (loaded.kind === 'unreadable') this.unreadableSnapshot = name;
    if (loaded.kind !== 'unavailable') return loaded.kind === 'snapshot' ? loaded.data : null;
    throw new ConclaveError('NO_NATS', `a snapshot cannot be read: ${loaded.reason}`);
  }

  /** Compares the value stream with this state. `isThorough` also reads every live record. */
  async inspectValues(
    state: FleetState,
    isThorough: boolean,
    catchUp: () => Promise<FleetState>,
  ): Promise<ValuesReport> {
    const stream = (await this.#open())?.values;
    if (stream === undefined) return { stream: null, problems: [] };
    const report = await new Promise<ValuesReport | Unavailable>((resolve, reject) => {
      const latest = () => answerTo<FleetState>((done) => void catchUp().then(done).catch(reject));
      run(attempt(inspectValues(stream, state, isThorough, latest)), resolve);
    });
    if ('problems' in report) return report;
    throw new ConclaveError(codeOf(report), `the value stream cannot be read: ${report.reason}`);
  }

  async message(id: string, sequence: number): Promise<Uint8Array | null> {
    const stream = (await this.#open())?.values;
    const read = stream && (await answerOf<ValueReadOutcome>((done) => stream.read({ id, sequence }, done)));
    if (read?.kind === 'unavailable') throw new ConclaveError(codeOf(read), read.reason);
    // A view into a network buffer would be cloned whole for the worker.
    return read?.kind === 'message' ? new Uint8Array(read.data) : null;
  }

  async entry(sequence: number): Promise<Uint8Array | null> {
    const connection = await this.#open();
    const read = connection && (await answerOf(connection.readSlot.bind(connection, sequence)));
    if (read?.kind === 'entry') return read.data;
    if (read?.kind === 'compacted') return null;
    if (read?.kind === 'unavailable') requireKey(`entry ${sequence} of the ledger`, read);
    if (read?.kind === 'unavailable' && read.isUnreadable)
      throw new Unreadable(`entry ${sequence} of the ledger`);
    const why = read?.kind === 'unavailable' ? `: ${read.reason}` : '';
    throw new ConclaveError('NO_NATS', `entry ${sequence} of the ledger cannot be read${why}`);
  }

  /** Throws if the broker holds this entry and cannot read it. `read` would wait for such an entry if no later one shows the gap. */
  async requireReadable(sequence: number): Promise<void> {
    const connection = sequence > 0 ? await this.#open() : null;
    const read = connection && (await answerOf(connection.readSlot.bind(connection, sequence)));
    if (read?.kind === 'unavailable' && read.isUnreadable)
      throw new Unreadable(`entry ${sequence} of the ledger`);
  }

  /** Streams entries in order through `to`, or until `take` returns `enough`. Throws `Shortened`. */
  read(
    { from, to }: Sequences,
    take: (sequence: number, data: Uint8Array) => 'more' | 'enough',
  ): Promise<void> {
    // An empty ledger ends at 0.
    if (to < Math.max(1, from)) return Promise.resolve();
    let next = from;
    return new Promise((resolve, reject) => {
      const following = this.#ledger.follow(from, {
        entry: (sequence, data) => {
          if (sequence !== next) {
            following.close();
            this.#whySkipped(next).then(reject, reject);
            return;
          }
          next += 1;
          const desired = take(sequence, data);
          if (sequence < to && desired === 'more') return;
          following.close();
          resolve();
        },
        locked: (sequence, missingKey) =>
          reject(new Unreadable(`entry ${sequence} of the ledger`, missingKey)),
        stopped: (reason) => {
          reject(new ConclaveError('NO_NATS', `reading the ledger stopped: ${reason}`));
        },
      });
    });
  }

  /** Returns one batch, from the read-ahead buffer if possible: the broker sends far more than one batch at a time. */
  async entries({ from, to }: Sequences): Promise<readonly Uint8Array[] | null> {
    const run = this.#runs.find((each) => each.from === from) ?? (await this.#readRun({ from, to }));
    if (run === null) return null;
    const piece = run.entries.splice(0, pieceOf(run.entries, to - from + 1));
    run.from += piece.length;
    this.#runs = this.#runs.filter((each) => each !== run);
    if (run.entries.length > 0) this.#runs = [run, ...this.#runs].slice(0, RUNS_MAX);
    return piece;
  }

  close(): void {
    this.#isClosed = true;
    void this.#connection?.then(
      (connection) => connection?.close(),
      () => undefined,
    );
  }

  /** A consumer skips entries that were purged, and also those that the broker cannot read. */
  async #whySkipped(sequence: number): Promise<ConclaveError> {
    if (sequence < (await this.ends()).first) return new Shortened();
    return new Unreadable(`entry ${sequence} of the ledger`);
  }

  /** Returns null if the first entry has been purged. */
  async #readRun({ from, to }: Sequences): Promise<Run | null> {
    const entries: Uint8Array[] = [];
    let bytes = 0;
    try {
      await this.read({ from, to }, (_sequence, data) => {
        // Copy the entry: it is a view into a larger network buffer, all of which would be cloned to the worker.
        entries.push(new Uint8Array(data));
        bytes += data.length;
        return bytes < RUN_BYTES ? 'more' : 'enough';
      });
    } catch (error) {
      if (error instanceof Shortened) return null;
      throw error;
    }
    return { from, entries };
  }

  /** One connection serves all queries. It never reconnects; after an outage a new one is opened. */
  #open(): Promise<LedgerConnection | null> {
    this.#connection ??= this.#opened();
    return this.#connection;
  }

  async #opened(): Promise<LedgerConnection | null> {
    const forget = (): void => {
      this.#connection = null;
    };
    try {
      const connection = await connectLedger(this.#ledger);
      if (connection === null) forget();
      if (this.#isClosed) connection?.close();
      connection?.onClosed(forget);
      return connection;
    } catch (error) {
      forget();
      throw error;
    }
  }
}

function requireKey(what: string, { missingKey }: Pick<Unavailable, 'missingKey'>): void {
  if (missingKey !== undefined) throw new Unreadable(what, missingKey);
}

function codeOf({ missingKey }: Unavailable): 'NO_NATS' | 'NO_KEY' {
  return missingKey === undefined ? 'NO_NATS' : 'NO_KEY';
}

/** The number of entries in the next batch. */
function pieceOf(entries: readonly Uint8Array[], wanted: number): number {
  let bytes = 0;
  const end = entries.findIndex((data, i) => {
    bytes += data.length;
    return i > 0 && bytes > PIECE_BYTES;
  });
  return Math.min(end < 0 ? entries.length : end, PIECE_ENTRIES, wanted);
}

/** Resolves to null if the fleet has no ledger yet. */
export function connectLedger(ledger: Ledger): Promise<LedgerConnection | null> {
  return new Promise((resolve, reject) => {
    ledger.connect((outcome) => {
      if (outcome.kind === 'opened') resolve(outcome.connection);
      else if (outcome.kind === 'broken' && isNotFound(outcome.error)) resolve(null);
      else if (outcome.kind === 'broken') reject(outcome.error);
      else reject(new ConclaveError('NO_NATS', `the ledger cannot be reached: ${outcome.reason}`));
    });
  });
}

function isNotFound(error: Error): boolean {
  return error instanceof ConclaveError && error.code === 'NOT_FOUND';
}

function answerOf<T>(ask: (done: (answer: T) => void) => void): Promise<T> {
  return new Promise((resolve) => {
    ask(resolve);
  });
}
