/**
 * The live records that the leader has failed to read intact. A failed read proves nothing, so each is read again until it is intact, or
 * nothing needs it. Meanwhile the tasks that need one to run are not placed. This is soft state: a new leader finds them again.
 */
import type { FleetState, Task } from '../../../domain/base/state.ts';
import type { Reference } from '../../../domain/base/stored-value.ts';
import {
  bySequence,
  holdersOf,
  isSamePart,
  isStillNeeded,
  needsOfRecords,
  partsToRun,
} from '../../../domain/values/needs.ts';
import type { Need } from '../../../domain/values/values-model.ts';
import { attempt, run, type Coroutine } from '../../../coroutine.ts';
import { Timeout } from '../../messaging/timeout.ts';
import { needsInPacks, partIn, type Flaw } from '../../values/records.ts';
import type { LeaderOptions } from '../options.ts';
import type { Phase } from '../requests/request-queue.ts';
import { lockedText } from '../../../domain/base/key-ids.ts';
import { present } from '../../../lib/assert.ts';

interface WatchingLeader {
  readonly options: Pick<LeaderOptions, 'clock'>;
  readonly state: FleetState;
  readonly phase: Phase;
  readonly committer: { poke(): void };
  readonly placement: { releaseUnreadable(): boolean };
}

/** As in `StreamKeeper`. */
interface Reader {
  message(sequence: number): Coroutine<Uint8Array | null>;
  pause(ms: number): Coroutine<void>;
}

/** A message of which some or all could not be read. */
interface Flawed {
  readonly sequence: number;
  /** Monotonic time. */
  readonly since: number;
  flaw: Flaw;
  /** The message is not damaged: this process lacks its encryption key. */
  missingKey?: string;
  /** The parts that were asked for in vain. While the message is missing, all others are unreadable too. */
  parts: Reference[];
  /** All that was live in the message. Null until it has been looked up. */
  needs: readonly Need[] | null;
}

export interface DamageReport {
  /** The message that has been unreadable for longest. */
  readonly sequence: number;
  /** A phrase that follows `message 7`. */
  readonly flaw: string;
  readonly missingKey: string | undefined;
  readonly messages: number;
  /** Empty in the first second, while they are yet to be looked up. */
  readonly holders: readonly string[];
  /** Whether any of them is a block of the archive. */
  readonly hasBlocks: boolean;
}

const REREAD_MS = 1_000;
/** A pass ends after this many reads in vain, since the broker may load a whole block for each. The next goes on with the others. */
const FAILED_READS_MAX = 16;
/** A pass checks this many messages at most for needs that have ended. */
const PRUNED_MAX = 64;

export class Damage {
  readonly #leader: WatchingLeader;
  readonly #keeper: Reader;
  /** By sequence, in the order in which they are read again. */
  readonly #flawed = new Map<number, Flawed>();
  /** Null until the first flaw. */
  #timer: Timeout | null = null;
  #isWatching = false;

  constructor(leader: WatchingLeader, keeper: Reader) {
    this.#leader = leader;
    this.#keeper = keeper;
  }

  /** `part` is absent if the whole message was asked for. */
  note(sequence: number, flaw: Flaw, part?: Reference): void {
    const since = this.#leader.options.clock.now();
    const flawed = this.#flawed.getOrInsertComputed(sequence, (): Flawed => ({
      sequence,
      since,
      flaw,
      parts: [],
      needs: null,
    }));
    flawed.flaw = flaw;
    if (part !== undefined && !flawed.parts.some((each) => isSamePart(each, part))) flawed.parts.push(part);
    if (!this.#isWatching) this.#watch();
  }

  /** No part of the message can be read by this process. */
  noteLocked(sequence: number, missingKey: string): void {
    this.note(sequence, 'is missing');
    present(this.#flawed.get(sequence), 'a flawed message').missingKey = missingKey;
  }

  /** Whether the record is known to be unreadable. */
  has(part: Reference): boolean {
    const flawed = this.#flawed.get(part.sequence);
    return flawed !== undefined && affects(flawed, part);
  }

  /** Why the task cannot run, as a phrase such as `message 7 of the value stream is missing`, or null. */
  obstacleTo(task: Task): string | null {
    if (this.#flawed.size === 0) return null;
    for (const part of partsToRun(this.#leader.state, task)) {
      const flawed = this.#flawed.get(part.sequence);
      if (flawed !== undefined && affects(flawed, part))
        return `message ${part.sequence} of the value stream ${flawText(flawed)}`;
    }
    return null;
  }

  /** What has been unreadable for at least this long, or null. */
  report(lastedMs: number): DamageReport | null {
    const latest = this.#leader.options.clock.now() - lastedMs;
    const lasting = [...this.#flawed.values()].filter(({ since }) => since <= latest);
    const [oldest] = lasting.sort((a, b) => a.since - b.since || a.sequence - b.sequence);
    if (oldest === undefined) return null;
    const needs = lasting.flatMap(affectedNeeds);
    const [holders, hasBlocks] = [
      holdersOf(this.#leader.state, needs),
      needs.some((need) => 'block' in need),
    ];
    const { sequence, missingKey } = oldest;
    return { sequence, flaw: flawText(oldest), missingKey, messages: lasting.length, holders, hasBlocks };
  }

  /** Call when a loss has been accepted. The tasks then fail, or meet what is still unreadable again. */
  clear(): void {
    if (this.#flawed.size === 0) return;
    this.#flawed.clear();
    this.#leader.placement.releaseUnreadable();
  }

  close(): void {
    this.#timer?.clear();
  }

  #watch(): void {
    this.#isWatching = this.#flawed.size > 0 && this.#leader.phase !== 'over';
    if (!this.#isWatching) return;
    this.#timer ??= new Timeout(this.#leader.options.clock);
    this.#timer.set(REREAD_MS, () => {
      // The keeper has noted a failure of the whole stream, and the next pass tries again.
      run(attempt(this.#pass()), () => {
        const { placement, committer, phase } = this.#leader;
        if (phase === 'leading' && placement.releaseUnreadable()) committer.poke();
        this.#watch();
      });
    });
  }

  *#pass(): Coroutine<void> {
    yield* this.#lookUpNeeds();
    const { state } = this.#leader;
    for (const flawed of [...this.#flawed.values()].slice(0, PRUNED_MAX)) {
      if (flawed.needs === null) continue;
      flawed.needs = flawed.needs.filter((need) => isStillNeeded(state, need));
      if (affectedNeeds(flawed).length === 0) this.#flawed.delete(flawed.sequence);
    }
    let failed = 0;
    for (const flawed of [...this.#flawed.values()]) {
      if (flawed.missingKey === undefined && !(yield* this.#reread(flawed))) failed += 1;
      if (failed === FAILED_READS_MAX) return;
    }
  }

  *#lookUpNeeds(): Coroutine<void> {
    const { state } = this.#leader;
    const unknown = new Map([...this.#flawed].filter(([, { needs }]) => needs === null));
    if (unknown.size === 0) return;
    const inPacks = yield* needsInPacks(state, new Set(unknown.keys()), () => this.#keeper.pause(0));
    const found = bySequence([
      ...needsOfRecords(state).filter(({ part }) => unknown.has(part.sequence)),
      ...inPacks,
    ]);
    for (const [sequence, flawed] of unknown) flawed.needs = found.get(sequence) ?? [];
  }

  /** Returns whether the message is intact now. If not, it goes to the end of the queue. */
  *#reread(flawed: Flawed): Coroutine<boolean> {
    const { sequence } = flawed;
    const message = yield* this.#keeper.message(sequence);
    if (this.#flawed.get(sequence) !== flawed) return true;
    this.#flawed.delete(sequence);
    const wanted = flawed.needs?.map(({ part }) => part) ?? flawed.parts;
    flawed.flaw = message === null ? 'is missing' : 'does not match its digest';
    flawed.parts = wanted.filter((part) => typeof partIn(message, part) === 'string');
    if (message !== null && flawed.parts.length === 0) return true;
    this.#flawed.set(sequence, flawed);
    return false;
  }
}

function flawText({ flaw, missingKey }: Flawed): string {
  return missingKey === undefined ? flaw : lockedText(missingKey);
}

function affects({ flaw, missingKey, parts }: Flawed, part: Reference): boolean {
  return missingKey !== undefined || flaw === 'is missing' || parts.some((each) => isSamePart(each, part));
}

function affectedNeeds(flawed: Flawed): Need[] {
  return flawed.needs?.filter(({ part }) => affects(flawed, part)) ?? [];
}
