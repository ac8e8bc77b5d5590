/**
 * Retention for historical reads: how far back the ledger reaches, and which snapshots are kept besides the newest two. The
 * ledger's safety depends only on those two, and on nothing in this file.
 */
import { sumOf } from '../../lib/sum.ts';
import type { BoundsOutcome, LedgerConnection, StoredSnapshot } from '../../ports.ts';
import { answerTo, type Coroutine } from '../../coroutine.ts';
import { decodeEntry } from '../../wire/encoding/entry.ts';

export type Bounds = Extract<BoundsOutcome, { readonly kind: 'bounds' }>;

const HELD_MAX = 24;
/** Fraction of the ledger's byte limit above which it is purged regardless of the age of its entries. */
const LEDGER_SHARE = 0.5;
/** Fraction of the snapshot store that snapshots may fill before old ones are dropped. Its limit equals the ledger's. */
const CAPACITY_SHARE = 0.5;
/** Snapshots to reserve space for: the newest two, and one being saved. */
const NEEDED = 3;

/** Chooses which old snapshots to keep, spread evenly over the entries. `older`: all but the two newest, oldest first. */
export function heldForPast(
  older: readonly StoredSnapshot[],
  of: Pick<Bounds, 'first' | 'bytesMax'> & { readonly newestBytes: number },
): readonly StoredSnapshot[] {
  const capacity = of.bytesMax * CAPACITY_SHARE - NEEDED * of.newestBytes;
  // A snapshot is useless once the entry that follows it has been purged.
  let held = older.filter(({ sequence }) => sequence + 1 >= of.first);
  while (held.length > HELD_MAX || bytesOf(held) > capacity) {
    const spare = leastMissed(held);
    if (spare === undefined) break;
    held = held.filter((each) => each !== spare);
  }
  return held;
}

/**
 * Returns the sequence up to which the ledger may be purged, or 0 to keep everything. That is the last of `points` whose next
 * entry is older than `before`, or one point further if the ledger has an entry older than `erasedBefore`. A ledger that is too large
 * is purged as far as it takes, judged by the mean size of its entries.
 */
export function* unneeded(
  connection: Pick<LedgerConnection, 'readSlot'>,
  of: {
    readonly points: readonly number[];
    readonly before: number;
    readonly erasedBefore?: number | null;
    readonly bounds: Bounds;
  },
): Coroutine<number> {
  const { before, bounds, erasedBefore = null } = of;
  const isTooLarge = bounds.bytes > LEDGER_SHARE * bounds.bytesMax;
  const points = of.points.filter((point) => point >= bounds.first);
  const excess = (bounds.last - bounds.first + 1) * (1 - (LEDGER_SHARE * bounds.bytesMax) / bounds.bytes);
  let upTo = 0;
  for (const next of points) {
    if (((yield* timeOf(connection, next + 1)) ?? Infinity) < before) upTo = next;
    else if (isTooLarge)
      return (
        points.find((point) => point >= Math.max(next, bounds.first + excess - 1)) ?? points.at(-1) ?? next
      );
    else if (erasedBefore === null) return upTo;
    else {
      const oldest = yield* timeOf(connection, Math.max(bounds.first, upTo + 1));
      return (oldest ?? Infinity) <= erasedBefore ? next : upTo;
    }
  }
  return upTo;
}

function* timeOf(
  connection: Pick<LedgerConnection, 'readSlot'>,
  sequence: number,
): Coroutine<number | undefined> {
  const read = yield* answerTo(connection.readSlot.bind(connection, sequence));
  return read.kind === 'entry' ? decodeEntry(read.data)?.at : undefined;
}

function bytesOf(snapshots: readonly StoredSnapshot[]): number {
  return sumOf(snapshots, ({ bytes }) => bytes);
}

/** The snapshot whose removal leaves the smallest gap. The oldest and the newest are removed last. */
function leastMissed(held: readonly StoredSnapshot[]): StoredSnapshot | undefined {
  let least: StoredSnapshot | undefined = held[0];
  let gap = Infinity;
  held.forEach((each, i) => {
    const [before, behind] = [held[i - 1], held[i + 1]];
    if (before === undefined || behind === undefined || behind.sequence - before.sequence >= gap) return;
    gap = behind.sequence - before.sequence;
    least = each;
  });
  return least;
}
