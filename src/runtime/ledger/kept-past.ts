/**
 * What is kept for those who look at the past: how far back the ledger goes, and which snapshots stay beside the two
 * newest, for the past to start from. The ledger's safety rests on those two, and on nothing here.
 */
import type { BoundsOutcome, LedgerConnection, StoredSnapshot } from '../../ports.ts';
import { answerTo, type Steps } from '../../steps.ts';
import { decodeEntry } from '../../wire/entry.ts';

export type Bounds = Extract<BoundsOutcome, { readonly kind: 'bounds' }>;

const HELD_MAX = 24;
/** How much of its byte limit the ledger may use before it is shortened, however young its entries are. */
const LEDGER_SHARE = 0.5;
/** How much of the snapshot store old snapshots may use. The store has as much room as the ledger. */
const ROOM_SHARE = 0.5;
/** The two newest, and one that is being saved. */
const NEEDED = 3;

/** Chooses which old snapshots to keep, spread evenly over the entries. `older`: all but the two newest, oldest first. */
export function heldForPast(
  older: readonly StoredSnapshot[],
  of: Pick<Bounds, 'first' | 'bytesMax'> & { readonly newestBytes: number },
): readonly StoredSnapshot[] {
  const room = of.bytesMax * ROOM_SHARE - NEEDED * of.newestBytes;
  // The ledger does not go on from the others.
  let held = older.filter(({ sequence }) => sequence + 1 >= of.first);
  while (held.length > HELD_MAX || bytesOf(held) > room) {
    const spare = leastMissed(held);
    if (spare === undefined) break;
    held = held.filter((each) => each !== spare);
  }
  return held;
}

/**
 * Tells up to which entry nobody needs the ledger any more: the last of the points behind which it goes on with an entry
 * from before `before`, and one more point while it takes too much room. 0: all of it is needed.
 */
export function* unneeded(
  connection: Pick<LedgerConnection, 'readSlot'>,
  of: { readonly points: readonly number[]; readonly before: number; readonly bounds: Bounds },
): Steps<number> {
  const { before, bounds } = of;
  const isTooLarge = bounds.bytes > LEDGER_SHARE * bounds.bytesMax;
  let upTo = 0;
  for (const next of of.points.filter((point) => point >= bounds.first)) {
    const slot = yield* answerTo(connection.readSlot.bind(connection, next + 1));
    const at = slot.kind === 'entry' ? decodeEntry(slot.data)?.at : undefined;
    if (at !== undefined && at < before) upTo = next;
    else return isTooLarge ? next : upTo;
  }
  return upTo;
}

function bytesOf(snapshots: readonly StoredSnapshot[]): number {
  return snapshots.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** The one whose neighbours are nearest to each other; the oldest and the newest go last. */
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
