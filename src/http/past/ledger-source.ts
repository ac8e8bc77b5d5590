/** Reads the ledger for the thread that makes the past, which has no connection of its own: logins may be functions. */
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
 * What is read at once. The broker has sent some times as much before it hears that it is enough, and ends a connection on
 * which too much waits.
 */
const RUN_BYTES = 2_097_152;
/** What is given on at once, or one entry: the thread is busy with it for a moment only. */
const PIECE_BYTES = 262_144;
const PIECE_ENTRIES = 1_000;
/** Who looks at a moment, and who sums up the ledger. */
const RUNS_MAX = 2;

interface Range {
  readonly from: number;
  readonly to: number;
}

/** Entries that were read and not asked for yet. */
interface Run {
  /** Sequence of the first. */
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

  /** A piece of what was read lately, or of what is read now: the broker sends far more at once than one asks for. */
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

  /** Null: its first entry was purged. */
  async #readRun({ from, to }: Range): Promise<Run | null> {
    const entries: Uint8Array[] = [];
    let bytes = 0;
    try {
      await readBytes(this.#ledger, { from, last: to }, (_sequence, data) => {
        // A copy: what is read shares its memory with what else came over the connection, and all of it would be sent.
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

  /** One for all questions. It never reconnects: after an outage it is another one. */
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

/** How many of the first entries are given on. */
function pieceOf(entries: readonly Uint8Array[], wanted: number): number {
  let bytes = 0;
  const end = entries.findIndex((data, i) => {
    bytes += data.length;
    return i > 0 && bytes > PIECE_BYTES;
  });
  return Math.min(end < 0 ? entries.length : end, PIECE_ENTRIES, wanted);
}
