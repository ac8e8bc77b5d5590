/**
 * The snapshots in a fleet's store, as one process has judged them: those that it has read back and could restore are good.
 * Says which two are to be relied on, and which nobody needs.
 */
import type { Restored } from '../../domain/snapshot/snapshot.ts';
import type { Snapshots, StoredSnapshot } from '../../ports.ts';
import type { Log } from '../messaging/log.ts';
import { restoredFrom } from './snapshot-loader.ts';
import { answerTo, available, GivenUp, type Steps } from '../../steps.ts';

/** Good ones that are to be relied on. */
export const KEPT = 2;

/** A place in a ledger: an entry, and what the next one must name as previous. */
export interface Point {
  readonly genesis: string;
  readonly sequence: number;
  readonly lastHash: string;
}

export function pointOf({ state, lastHash }: Restored): Point {
  return { genesis: state.genesis, sequence: state.sequence, lastHash };
}

export interface Sorted {
  /** The newest good ones, newest first. */
  readonly kept: readonly Point[];
  readonly useless: readonly StoredSnapshot[];
}

export class StoredSnapshots {
  readonly #log: Log;
  /** By name: what this process has read back. */
  readonly #good = new Map<string, Point>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** Known to be of another ledger. */
  isForeign(name: string, genesis: string): boolean {
    const known = this.#good.get(name);
    return known !== undefined && known.genesis !== genesis;
  }

  /** These are all that there are. */
  listed(snapshots: readonly StoredSnapshot[]): void {
    const names = new Set(snapshots.map(({ name }) => name));
    for (const name of this.#good.keys()) if (!names.has(name)) this.#good.delete(name);
  }

  /** Saves it, and makes sure that the store gives back what it was given, and that this can be restored. If not, it is dropped. */
  *save(store: Snapshots, point: Point, data: Uint8Array): Steps<void> {
    const { sequence } = point;
    const saved = available(yield* answerTo(store.saveSnapshot.bind(store, { sequence, data })));
    if (saved.kind === 'tooLarge') throw new GivenUp(`it has ${data.length} bytes`);
    const { name } = saved;
    const loaded = available(yield* answerTo(store.loadSnapshot.bind(store, name)));
    // A former leader of the stream may not know it yet: it stays, and is judged in the next pass.
    if (loaded.kind === 'missing') throw new GivenUp(`snapshot ${name} was saved, and is not found`);
    const isWhole = loaded.kind === 'snapshot' && Buffer.compare(loaded.data, data) === 0;
    if (!isWhole || restoredFrom(data, { name, sequence }, this.#log) === null) {
      yield* answerTo(store.dropSnapshot.bind(store, name));
      const why = loaded.kind === 'corrupt' ? `: ${loaded.reason}` : '';
      throw new GivenUp(`snapshot ${name} did not come back as it was saved${why}`);
    }
    this.#good.set(name, point);
  }

  /**
   * From the newest on. One that is corrupt is useless; so is what stands behind two good ones. One of a version that is
   * not known here is somebody else's until then: it stays. One of another ledger stays for good: it may be all that is
   * left of it, and proves that there was one. `held`: older ones that stay for the past; they are not read back, and nothing
   * rests on them.
   */
  *sort(
    store: Snapshots,
    of: {
      readonly genesis: string;
      readonly snapshots: readonly StoredSnapshot[];
      readonly held: readonly StoredSnapshot[];
      /** There is no time to take another one. */
      readonly isUrged: () => boolean;
    },
  ): Steps<Sorted> {
    const kept: Point[] = [];
    const useless: StoredSnapshot[] = [];
    /** Another one of the newest entry, which stays and is not counted. */
    let hasTwin = false;
    for (const next of of.snapshots.toReversed()) {
      if (kept.length === KEPT && of.held.includes(next)) continue;
      const point = yield* this.#judge(store, next, of.genesis);
      // Two of one entry are one, unless there is no time for another; the second stays, as who has no time counts on it.
      const isTwin = typeof point === 'object' && !of.isUrged() && kept.at(-1)?.sequence === point.sequence;
      const isSpare = kept.length === KEPT || (isTwin && hasTwin);
      if (point === 'useless' || (isSpare && point !== 'foreign')) useless.push(next);
      else if (isTwin) hasTwin = true;
      else if (typeof point === 'object') kept.push(point);
    }
    return { kept, useless };
  }

  *drop(store: Snapshots, snapshots: readonly StoredSnapshot[]): Steps<void> {
    for (const { name } of snapshots) yield* answerTo(store.dropSnapshot.bind(store, name));
  }

  /** Reads it back once; what this process has read before is not read again. */
  *#judge(
    store: Snapshots,
    stored: StoredSnapshot,
    genesis: string,
  ): Steps<Point | 'useless' | 'unknown' | 'foreign'> {
    let point = this.#good.get(stored.name);
    if (point === undefined) {
      const loaded = available(yield* answerTo(store.loadSnapshot.bind(store, stored.name)));
      if (loaded.kind !== 'snapshot') return loaded.kind === 'corrupt' ? 'useless' : 'unknown';
      const restored = restoredFrom(loaded.data, stored, this.#log);
      if (restored === null) return 'unknown';
      point = pointOf(restored);
      this.#good.set(stored.name, point);
      if (point.genesis !== genesis)
        this.#log.error(
          { snapshot: stored.name, genesis: point.genesis },
          'a snapshot of another ledger lies beside this one, and stays: was the ledger replaced?',
        );
    }
    return point.genesis === genesis ? point : 'foreign';
  }
}
