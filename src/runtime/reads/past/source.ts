/**
 * What the past is made from, asked for piece by piece: whoever makes it stands in another thread than the connection to
 * the ledger.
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
  /** 0: it has no entry yet. */
  readonly last: number;
}

/** Sequences of entries, both included. */
export type Sequences = { readonly from: number; readonly to: number };

export interface PastSource {
  ends(): Promise<Ends>;
  /** The complete ones, oldest first. */
  snapshots(): Promise<readonly StoredSnapshot[]>;
  /** Null: it is not there any more, or damaged. */
  snapshot(name: string): Promise<Uint8Array | null>;
  /** From `from` on, in order: one at least, and not always all up to `to`. Null: `from` was purged. */
  entries(range: Sequences): Promise<readonly Uint8Array[] | null>;
}

/** The ledger was shortened while it was read: begin again. */
export class Shortened extends Error {}

/** All entries from `from` to `to`, piece by piece: the next one is on its way while the last is looked at. Throws `Shortened`. */
export async function* piecesOf(
  source: PastSource,
  { from, to }: Sequences,
): AsyncGenerator<readonly Uint8Array[], void> {
  const ask = (next: number): ReturnType<PastSource['entries']> => {
    const piece = source.entries({ from: next, to });
    // Whoever has enough, or fails, does not wait for it any more.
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

/** The snapshots that the ledger goes on from, oldest first. */
export async function snapshotsWithin(source: PastSource, { first, last }: Ends): Promise<StoredSnapshot[]> {
  return (await source.snapshots()).filter(({ sequence }) => sequence + 1 >= first && sequence <= last);
}

/** Null: it is gone, damaged, of another version or of another ledger. */
export async function stateFrom(
  source: PastSource,
  stored: StoredSnapshot,
  { genesis }: Ends,
): Promise<FleetState | null> {
  const data = await source.snapshot(stored.name);
  const restored = data === null ? null : restoredFrom(data, stored, silentLog);
  return restored?.state.genesis === genesis ? restored.state : null;
}
