/** Brings archived records back into the state, through the ledger and no faster than it commits them. */
import { answerTo, attempt, available, inLanes, run, Abandoned, type Coroutine } from '../../../coroutine.ts';
import { rowToRecall } from '../../../domain/archive/archived-keys.ts';
import {
  addressOf,
  isInMemory,
  type ArchiveAddress,
  type Lookup,
} from '../../../domain/archive/addresses.ts';
import { problem, type Problem } from '../../../domain/base/errors.ts';
import { parseTaskId } from '../../../domain/base/ids.ts';
import { bytesInEntry } from '../../../domain/base/sizes.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { encodeRow } from '../../../wire/encoding/block.ts';
import { archiveUnavailable, type ArchiveReader, type LiveRow } from '../../archive/reader.ts';
import type { Committer } from '../committer.ts';
import type { LeaderOptions } from '../options.ts';
import { isCold } from '../../../domain/base/cold-tasks.ts';
import type { ArchiveRow } from '../../../domain/archive/rows.ts';
import { coldParentOf } from '../../../domain/fleet/cold-rows.ts';

export interface RecallingLeader {
  readonly options: Pick<LeaderOptions, 'clock' | 'log' | 'settings' | 'directoryLoader'>;
  readonly state: FleetState;
  readonly committer: Committer;
  readonly requestQueue: { readonly isSettling: boolean };
  readonly values: {
    readonly archive: { readonly reader: ArchiveReader };
    readonly hasCapacityToRecall: boolean;
  };
  whileLeading(what: string, run: () => void): void;
}

/**
 * Concurrent reads for one request. Reads that start together share a write to the socket, and their recalls an entry. So a request takes
 * what others have left of `shared`, which is half of the reader's limit.
 */
const LANES = { min: 8, shared: 128 };
/** The addresses of all recalls that are under way. One request may exceed it. */
const ADDRESSES_MAX = 20_000;
/** Recalls pause at this size of uncommitted events, so that they do not fill the queue of entries for other requests. */
const UNCOMMITTED_BYTES_MAX = 1_048_576;
/** How long the records of a refused request stay for its repeat. A Python agent waits five seconds. */
const REPEAT_MS = 10_000;

export const tooManyRecalls = problem(
  'LIMIT_REACHED',
  'too many requests are waiting for the archive; retry later',
);

/** What the event of this row's recall takes in an entry. */
export function bytesOfRecall(row: ArchiveRow): number {
  return bytesInEntry.event + encodeRow(row).length;
}

export class Recalls {
  readonly #leader: RecallingLeader;
  /** How many recalls that are under way need each address, and the sum of that. */
  readonly #needed = new Map<ArchiveAddress, number>();
  #neededCount = 0;
  #lanes = 0;
  /** The monotonic time until which each address is kept for a repeat, earliest first. */
  readonly #keptUntil = new Map<ArchiveAddress, number>();
  #uncommittedBytes = 0;
  readonly #paused: (() => void)[] = [];

  constructor(leader: RecallingLeader) {
    this.#leader = leader;
  }

  /** False only if the record is certain to be in memory or nowhere. It reads no block. */
  mayBeArchived(lookup: Lookup): boolean {
    const { state, values } = this.#leader;
    if (isInMemory(state, lookup)) return false;
    if ('id' in lookup && isCold(state, lookup.id)) return true;
    if ('id' in lookup && parseTaskId(lookup.id, state.genesis) === null) return false;
    return values.archive.reader.peek(addressOf(lookup)) !== 'absent';
  }

  /** Such a record must not be archived, or a large request could lose its first records before it has its last. */
  isWanted(address: ArchiveAddress): boolean {
    if (this.#needed.has(address)) return true;
    const until = this.#keptUntil.get(address);
    return until !== undefined && this.#leader.options.clock.now() < until;
  }

  /**
   * Recalls those of the records that are archived, and stops at the first that cannot be read. `done` may be called at once. It returns
   * whether the request still waits; if not, the records are kept for its repeat.
   */
  start(lookups: readonly Lookup[], done: (failure: Problem | null) => boolean): void {
    if (this.#neededCount >= ADDRESSES_MAX) {
      done(tooManyRecalls);
      return;
    }
    const addresses = lookups.map(addressOf);
    this.#count(addresses, 1);
    const lanes = Math.max(1, Math.min(Math.max(LANES.min, LANES.shared - this.#lanes), lookups.length));
    this.#lanes += lanes;
    run(attempt(inLanes(lookups.values(), lanes, (lookup) => this.#recall(lookup))), (unavailable) => {
      this.#count(addresses, -1);
      this.#lanes -= lanes;
      if (unavailable !== undefined) done(archiveUnavailable(unavailable));
      else if (!done(null)) this.#keepForRepeat(addresses);
    });
  }

  /** Call when the state has settled. */
  resume(): void {
    while (this.#paused.length > 0 && !this.#mustPause) this.#paused.shift()?.();
  }

  get #mustPause(): boolean {
    return this.#leader.requestQueue.isSettling || this.#uncommittedBytes >= UNCOMMITTED_BYTES_MAX;
  }

  *#recall(lookup: Lookup): Coroutine<void> {
    const address = addressOf(lookup);
    while (!this.#leader.committer.isStopped && this.mayBeArchived(lookup)) {
      const found = available(yield* this.#leader.values.archive.reader.find([address])).rows.get(address);
      if (found === undefined) return;
      if (found.row.kind === 'cold' && !this.#leader.values.hasCapacityToRecall)
        throw new Abandoned('memory has no room until idle tasks have moved to the value stream');
      const parent = coldParentOf(this.#leader.state, found.row);
      if (parent !== undefined) {
        yield* this.#recall({ id: parent });
        if (isCold(this.#leader.state, parent)) throw new Abandoned(`it lacks task ${parent}`);
        continue;
      }
      if (!this.#mustPause) {
        this.#leader.whileLeading('a recall', () => this.#emit(found));
        return;
      }
      // Meanwhile the row may be recalled, dropped or rewritten, so the loop finds it again.
      yield* answerTo<undefined>((goOn) => this.#paused.push(() => goOn(undefined)));
    }
  }

  #emit({ block, index, row: stored }: LiveRow): void {
    const { committer, state } = this.#leader;
    const row = stored.kind === 'key' ? rowToRecall(state, stored) : stored;
    const bytes = bytesOfRecall(row);
    committer.admit(bytes);
    committer.emit({ type: 'archive.recalled', block, index, row });
    this.#uncommittedBytes += bytes;
    committer.afterCommit(() => {
      this.#uncommittedBytes -= bytes;
      this.resume();
    });
  }

  #count(addresses: readonly ArchiveAddress[], change: 1 | -1): void {
    this.#neededCount += change * addresses.length;
    for (const address of addresses) {
      const count = (this.#needed.get(address) ?? 0) + change;
      if (count === 0) this.#needed.delete(address);
      else this.#needed.set(address, count);
    }
  }

  #keepForRepeat(addresses: readonly ArchiveAddress[]): void {
    const now = this.#leader.options.clock.now();
    for (const [address, until] of this.#keptUntil) {
      if (until > now && this.#keptUntil.size < ADDRESSES_MAX) break;
      this.#keptUntil.delete(address);
    }
    for (const address of addresses) {
      this.#keptUntil.delete(address);
      this.#keptUntil.set(address, now + REPEAT_MS);
    }
  }
}
