/**
 * The data source for historical queries. It is asynchronous and read in batches, because the queries run in a different thread
 * from the ledger connection.
 */
import type { FleetState } from '../../../domain/model/state.ts';
import type { StoredSnapshot } from '../../../ports.ts';
import { silentLog } from '../../messaging/log.ts';
import { restoredFrom } from '../../ledger/snapshot-loader.ts';

/** Where a ledger begins and ends. */
export interface Ends {
  /** The ledger that is followed. A snapshot of another ledger is useless. */
  readonly genesis: string;
  readonly first: number;
  /** 0 if the ledger is empty. */
  readonly last: number;
}

/** An inclusive range of sequences. */
export type Sequences = { readonly from: number; readonly to: number };

export interface PastSource {
  ends(): Promise<Ends>;
  /** The complete ones, oldest first. */
  snapshots(): Promise<readonly StoredSnapshot[]>;
  /** Null if the snapshot is gone or damaged. */
  snapshot(name: string): Promise<Uint8Array | null>;
  /** Entries in order starting at `from`: at least one, but not necessarily all up to `to`. Null if `from` was purged. */
  entries(range: Sequences): Promise<readonly Uint8Array[] | null>;
}

/** The ledger was purged during the read, which must start over. */
export class Shortened extends Error {}

/** All entries from `from` to `to` in batches, prefetching the next batch. Throws `Shortened`. */
export async function* piecesOf(
  source: PastSource,
  { from, to }: Sequences,
): AsyncGenerator<readonly Uint8Array[], void> {
  const ask = (next: number): ReturnType<PastSource['entries']> => {
    const piece = source.entries({ from: next, to });
    // Avoid an unhandled rejection if the consumer stops before awaiting the prefetch.
    piece.catch(() => undefined);
    return piece;
  };
  let next = from;
  let coming = ask(next);
  while (next <= to) {
    const piece = await coming;
    if (piece === null) throw new Shortened();
    next += piece.length;
    if (next <= to) coming = ask(next);
    yield piece;
  }
}

/** The snapshots from which the ledger can be replayed, oldest first. */
export async function snapshotsWithin(source: PastSource, { first, last }: Ends): Promise<StoredSnapshot[]> {
  return (await source.snapshots()).filter(({ sequence }) => sequence + 1 >= first && sequence <= last);
}

/** Null if the snapshot is gone, damaged, of an unknown version, or of another ledger. */
export async function stateFrom(
  source: PastSource,
  stored: StoredSnapshot,
  { genesis }: Ends,
): Promise<FleetState | null> {
  const data = await source.snapshot(stored.name);
  const restored = data === null ? null : restoredFrom(data, stored, silentLog);
  return restored?.state.genesis === genesis ? restored.state : null;
}
