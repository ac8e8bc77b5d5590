/**
 * One process's view of the snapshot store. A snapshot is valid ("good") once this process has read it back and restored it.
 * Decides which two snapshots to rely on and which to drop.
 */
import type { Restored } from '../../domain/fleet/snapshot.ts';
import type { Clock, Snapshots, StoredSnapshot } from '../../ports.ts';
import type { Log } from '../messaging/log.ts';
import { checkSteps } from './snapshot-loader.ts';
import { answerTo, available, Abandoned, paced, type Coroutine } from '../../coroutine.ts';
import { unreadableText } from '../../domain/health/ledger-fault-text.ts';
import { oversizedStateText } from '../../domain/capacity/ledger-size.ts';

/** Number of valid snapshots to rely on. */
export const KEPT = 2;

/** A position in a ledger: an entry's sequence and hash. */
export interface Point {
  readonly genesis: string;
  readonly sequence: number;
  readonly lastHash: string;
}

export function pointOf({ state, lastHash }: Restored): Point {
  return { genesis: state.genesis, sequence: state.sequence, lastHash };
}

export interface Sorted {
  /** The newest valid snapshots, newest first. */
  readonly kept: readonly Point[];
  readonly useless: readonly StoredSnapshot[];
}

export class StoredSnapshots {
  /** Whether the store refused the last snapshot for its size. */
  isStateOversized = false;
  readonly #log: Log;
  readonly #clock: Clock;
  /** The snapshots that this process has read back, by name. */
  readonly #good = new Map<string, Point>();

  constructor({ log, clock }: { readonly log: Log; readonly clock: Clock }) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Whether the snapshot is known to belong to another ledger. */
  isForeign(name: string, genesis: string): boolean {
    const known = this.#good.get(name);
    return known !== undefined && known.genesis !== genesis;
  }

  /** Forgets snapshots that are absent from this complete listing. */
  listed(snapshots: readonly StoredSnapshot[]): void {
    const names = new Set(snapshots.map(({ name }) => name));
    for (const name of this.#good.keys()) if (!names.has(name)) this.#good.delete(name);
  }

  /** Saves a snapshot, then checks that it reads back unchanged and can be restored. Drops it otherwise. */
  *save(
    store: Snapshots,
    point: Point,
    { data, keyId }: { readonly data: Uint8Array; readonly keyId: string },
  ): Coroutine<void> {
    const { sequence } = point;
    const saved = available(yield* answerTo(store.saveSnapshot.bind(store, { sequence, data, keyId })));
    this.isStateOversized = saved.kind === 'tooLarge';
    if (saved.kind === 'tooLarge') throw new Abandoned(oversizedStateText(data.length, saved.bytesMax));
    const { name } = saved;
    const loaded = available(yield* answerTo(store.loadSnapshot.bind(store, name)));
    // A former stream leader may not have it yet. Keep it, and check it in the next pass.
    if (loaded.kind === 'missing') throw new Abandoned(`snapshot ${name} was saved, but cannot be found`);
    if (loaded.kind === 'unreadable') throw new Abandoned(unreadableText(`snapshot ${name}`));
    const isWhole = loaded.kind === 'snapshot' && Buffer.compare(loaded.data, data) === 0;
    if (!isWhole || (yield* this.#check(data, { name, sequence })) === null) {
      yield* answerTo(store.dropSnapshot.bind(store, name));
      const why = loaded.kind === 'corrupt' ? `: ${loaded.reason}` : '';
      throw new Abandoned(`snapshot ${name} could not be read back intact${why}`);
    }
    this.#good.set(name, point);
  }

  /**
   * Classifies the snapshots, newest first:
   * - A corrupt one is useless, and so is one older than two valid ones.
   * - One of an unknown version, or that the broker cannot read, is kept until two valid ones are newer: it may still be of use.
   * - One of another ledger is always kept: it may be all that remains of that ledger, and proves that it existed.
   * - So is one whose encryption key this process lacks, since it may be such a snapshot.
   * - Those in `held` are kept for historical reads. They are not read back, and no purge relies on them.
   */
  *sort(
    store: Snapshots,
    of: {
      readonly genesis: string;
      readonly snapshots: readonly StoredSnapshot[];
      readonly held: readonly StoredSnapshot[];
      /** Whether there is no time to wait for another snapshot. */
      readonly isUrged: () => boolean;
    },
  ): Coroutine<Sorted> {
    const kept: Point[] = [];
    const useless: StoredSnapshot[] = [];
    /** Whether a second snapshot of the newest sequence was found. It is kept but not counted. */
    let hasTwin = false;
    for (const next of of.snapshots.toReversed()) {
      if (kept.length === KEPT && of.held.includes(next)) continue;
      const point = yield* this.#judge(store, next, of.genesis);
      // Two snapshots of one sequence count as one, except when urgent. Keep the second: an urgent process may rely on it.
      const isTwin = typeof point === 'object' && !of.isUrged() && kept.at(-1)?.sequence === point.sequence;
      const isSpare = kept.length === KEPT || (isTwin && hasTwin);
      if (point === 'useless' || (isSpare && point !== 'foreign')) useless.push(next);
      else if (isTwin) hasTwin = true;
      else if (typeof point === 'object') kept.push(point);
    }
    return { kept, useless };
  }

  *drop(store: Snapshots, snapshots: readonly StoredSnapshot[]): Coroutine<void> {
    for (const { name } of snapshots) yield* answerTo(store.dropSnapshot.bind(store, name));
  }

  #check(data: Uint8Array, stored: Pick<StoredSnapshot, 'name' | 'sequence'>): Coroutine<Restored | null> {
    return paced(checkSteps(data, stored, this.#log), this.#clock);
  }

  /** Reads each valid snapshot back only once. */
  *#judge(
    store: Snapshots,
    stored: StoredSnapshot,
    genesis: string,
  ): Coroutine<Point | 'useless' | 'unknown' | 'foreign'> {
    let point = this.#good.get(stored.name);
    if (point === undefined) {
      const loaded = available(yield* answerTo(store.loadSnapshot.bind(store, stored.name)));
      if (loaded.kind === 'unreadable' && loaded.missingKey !== undefined) return 'foreign';
      if (loaded.kind !== 'snapshot') return loaded.kind === 'corrupt' ? 'useless' : 'unknown';
      const restored = yield* this.#check(loaded.data, stored);
      if (restored === null) return 'unknown';
      point = pointOf(restored);
      this.#good.set(stored.name, point);
      if (point.genesis !== genesis)
        this.#log.error(
          { snapshot: stored.name, genesis: point.genesis },
          'keeping a snapshot that belongs to a different ledger; was the ledger replaced?',
        );
    }
    return point.genesis === genesis ? point : 'foreign';
  }
}
