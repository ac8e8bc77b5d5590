/**
 * Reads the ledger on behalf of the history worker. The worker cannot connect itself, because credentials may be functions,
 * which cannot cross threads.
 */
import { ConclaveError } from '../../domain/model/errors.ts';
import type { Ledger, LedgerConnection, StoredSnapshot } from '../../ports.ts';
import type { Ends, PastSource } from '../../runtime/reads/past/source.ts';
import {
  boundsOf,
  connectLedger,
  readBytes,
  ArchiveShortened,
  snapshotsOf,
} from '../../sdk/ledger-archive.ts';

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

interface Range {
  readonly from: number;
  readonly to: number;
}

/** Entries that were read ahead and not yet requested. */
interface Run {
  /** Sequence of the first entry. */
  from: number;
  readonly entries: Uint8Array[];
}

export class LedgerSource implements PastSource {
  readonly #ledger: Ledger;
  readonly #genesis: () => string;
  #connection: Promise<LedgerConnection | null> | null = null;
  #runs: readonly Run[] = [];
  #isClosed = false;

  constructor({ ledger, genesis }: { readonly ledger: Ledger; readonly genesis: () => string }) {
    this.#ledger = ledger;
    this.#genesis = genesis;
  }

  async ends(): Promise<Ends> {
    const connection = await this.#open();
    const { first, last } = connection === null ? { first: 1, last: 0 } : await boundsOf(connection);
    return { genesis: this.#genesis(), first, last };
  }

  async snapshots(): Promise<readonly StoredSnapshot[]> {
    const connection = await this.#open();
    return connection === null ? [] : snapshotsOf(connection);
  }

  async snapshot(name: string): Promise<Uint8Array | null> {
    const connection = await this.#open();
    if (connection === null) return null;
    return new Promise((resolve, reject) => {
      connection.snapshots.loadSnapshot(name, (loaded) => {
        if (loaded.kind === 'unavailable')
          reject(new ConclaveError('NO_NATS', `a snapshot cannot be read: ${loaded.reason}`));
        else resolve(loaded.kind === 'snapshot' ? loaded.data : null);
      });
    });
  }

  /** Returns one batch, from the read-ahead buffer if possible: the broker sends far more than one batch at a time. */
  async entries({ from, to }: Range): Promise<readonly Uint8Array[] | null> {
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

  /** Returns null if the first entry has been purged. */
  async #readRun({ from, to }: Range): Promise<Run | null> {
    const entries: Uint8Array[] = [];
    let bytes = 0;
    try {
      await readBytes(this.#ledger, { from, last: to }, (_sequence, data) => {
        // Copy the entry: it is a view into a larger network buffer, all of which would be cloned to the worker.
        entries.push(new Uint8Array(data));
        bytes += data.length;
        return bytes < RUN_BYTES ? 'more' : 'enough';
      });
    } catch (error) {
      if (error instanceof ArchiveShortened) return null;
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

/** The number of entries in the next batch. */
function pieceOf(entries: readonly Uint8Array[], wanted: number): number {
  let bytes = 0;
  const end = entries.findIndex((data, i) => {
    bytes += data.length;
    return i > 0 && bytes > PIECE_BYTES;
  });
  return Math.min(end < 0 ? entries.length : end, PIECE_ENTRIES, wanted);
}
