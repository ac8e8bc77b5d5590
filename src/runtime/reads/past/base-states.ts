/** Chooses the snapshot from which a replay starts. Historical queries, `replay`, `verify` and `doctor` all start here. */
import { NewerFormat } from '../../../domain/formats/format.ts';
import type { Restored } from '../../../domain/fleet/snapshot.ts';
import type { StoredSnapshot } from '../../../ports.ts';
import { recordOf } from '../../../wire/encoding/entry.ts';
import { readSnapshot } from '../../ledger/snapshot-loader.ts';
import { silentLog } from '../../messaging/log.ts';
import { Shortened, Unreadable, type Ends, type PastSource } from './source.ts';

/** The snapshots that the retained entries continue from, oldest first. Some may turn out to be unusable. */
export async function snapshotsWithin(source: PastSource, { first, last }: Ends): Promise<StoredSnapshot[]> {
  return (await source.snapshots()).filter(({ sequence }) => sequence + 1 >= first && sequence <= last);
}

/**
 * Loads the snapshots in the given order. Skips those that are gone, damaged or of another ledger. Throws `NewerFormat` if a
 * snapshot is needed and only ones of a newer release exist, and `Shortened` if the entry `first` has been purged.
 */
export async function* usableSnapshots(
  source: PastSource,
  stored: readonly StoredSnapshot[],
  first: number,
): AsyncGenerator<Restored, void> {
  if (stored.length === 0) return;
  const genesis = await genesisAt(source, first);
  let newerFormat: NewerFormat | null = null;
  let hasUsable = false;
  for (const each of stored) {
    const data = await source.snapshot(each.name);
    const read = data === null ? null : readSnapshot(data, each, source.log ?? silentLog);
    if (read instanceof NewerFormat) newerFormat = read;
    else if (read?.state.genesis === genesis) {
      hasUsable = true;
      yield read;
    }
  }
  if (newerFormat !== null && !hasUsable && first > 1) throw newerFormat;
}

/** The newest usable snapshot up to the sequence `last`, after the sequence `after`, and not later than `untilMs`; or null. */
export async function newestBase(
  source: PastSource,
  ends: Ends,
  { after = 0, untilMs = Infinity }: { readonly after?: number; readonly untilMs?: number } = {},
): Promise<Restored | null> {
  const stored = (await snapshotsWithin(source, ends)).filter(({ sequence }) => sequence > after);
  for await (const restored of usableSnapshots(source, stored.toReversed(), ends.first))
    if (restored.state.at <= untilMs) return restored;
  return null;
}

/** The oldest usable snapshot of a ledger that begins at `first`, or null if none exists. Throws `NO_NATS` if one may exist. */
export async function oldestBase(source: PastSource, first: number): Promise<Restored | null> {
  // No upper bound: a snapshot may have been saved, and the older ones removed, since `first` was read.
  const stored = await snapshotsWithin(source, { first, last: Infinity });
  const base = (await usableSnapshots(source, stored, first).next()).value ?? null;
  const { unreadableSnapshot = null } = source;
  if (base !== null || unreadableSnapshot === null) return base;
  throw new Unreadable(`snapshot ${unreadableSnapshot}`);
}

/** The ledger's id according to one of its entries, or null if that entry is damaged. */
async function genesisAt(source: PastSource, sequence: number): Promise<string | null> {
  const data = await source.entry(sequence);
  if (data === null) throw new Shortened();
  const { entry, newerFormat } = recordOf(sequence, data);
  if (newerFormat instanceof NewerFormat) throw newerFormat;
  return entry?.genesis ?? null;
}
