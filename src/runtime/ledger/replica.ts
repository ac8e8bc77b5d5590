/**
 * A process's copy of the fleet state. A standby follows the ledger. A leader stops following, and its state runs ahead of the
 * ledger by the events that are not yet acknowledged.
 *
 * I9   An entry is applied only if it continues the chain: genesis, sequence, term and previous hash (ledger rule 6 in
 *   docs/internals/design.md).
 * I10  A mismatch stops the replica permanently; it never skips an entry. A snapshot covers purged entries (ledger rule 7). What
 *   the broker holds and cannot read is no mismatch, and neither is a missing stream or key: the replica waits for them.
 */
import { ConclaveError } from '../../domain/base/errors.ts';
import { applyEntry } from '../../domain/fleet/apply.ts';
import { LEDGER_MISSING_REMEDY, unreadableText } from '../../domain/health/ledger-fault-text.ts';
import { patienceMs } from '../../lib/backoff.ts';
import type { Entry } from '../../domain/base/events.ts';
import { NewerFormat } from '../../domain/formats/format.ts';
import type { Restored } from '../../domain/fleet/snapshot.ts';
import { emptyState } from '../../domain/fleet/empty-state.ts';
import type { FleetState } from '../../domain/base/state.ts';
import { found, type Streak } from '../../lib/streak.ts';
import type { Charts } from '../../domain/base/transitions.ts';
import type { Clock, Ledger, LedgerReading, Random, StreamEnd } from '../../ports.ts';
import { decodeEntry, hashOf, newerEntry } from '../../wire/encoding/entry.ts';
import type { Log } from '../messaging/log.ts';
import { loadNewest, readFirst, readGenesis, type Loaded } from './snapshot-loader.ts';
import { lacksEntry } from '../../lib/term-starts.ts';

export interface ReplicaOptions {
  readonly clock: Clock;
  readonly random: Pick<Random, 'next'>;
  readonly ledger: Ledger;
  readonly charts: Charts;
  readonly log: Log;
  /** How long the ledger may lack committed entries before the replica stops. Must exceed a broker fail-over. */
  readonly lossPatienceMs: number;
  /** Entries between snapshots. After replaying this many from the start, the replica looks for a newer snapshot. */
  readonly snapshotEntries: number;
  /** See `LedgerFollower`. */
  readonly mayLag?: boolean;
  /** After each `GROWTH_STEP_BYTES` of entries that were read or written. */
  readonly onGrown?: () => void;
  /** Called before an entry is applied, while the state still has what the entry removes. */
  readonly beforeEntry?: (entry: Entry) => void;
  /** After each entry that was read from the ledger. */
  readonly onEntry: (entry: Entry, sequence: number) => void;
  /** The state was replaced by a snapshot, skipping the entries that it covers. */
  readonly onAdopted: () => void;
  /** Following began again, and the stream has no later entry by which the hash chain would show a restore. */
  readonly onUnconfirmed?: () => void;
  /** The ledger no longer matches what was followed (I10). */
  readonly onBroken: (error: ConclaveError) => void;
}

/** Replayed tasks that count as one entry towards looking for a newer snapshot. */
const LOOK_AHEAD_TASKS_PER_ENTRY = 5;
const GROWTH_STEP_BYTES = 8 * 1024 ** 2;
const RESTART_MS = 200;
const RESTART_MS_MAX = 2_000;
const ADVICE =
  'find the cause (`conclave verify` has details), and restart only on the stream that you want to keep';
/** A snapshot is saved before its purge, but the snapshot listing may lag behind. */
const ADOPT_TRIES_MAX = 25;

export class Replica {
  readonly #options: ReplicaOptions;
  #state = emptyState();
  #lastHash = '';
  #following: LedgerReading | null = null;
  /** The last entry known to be in the ledger. It survives `restart`, so that a replaced ledger is still detected. */
  #anchor: { readonly genesis: string; readonly sequence: number; readonly hash: string } | null = null;
  #isBroken = false;
  /** The period, in monotonic time, for which the stream has been missing committed entries. */
  #short: Streak | null = null;
  #shortage: { readonly isMissing: boolean; readonly text: string } | null = null;
  #shouldFollow = false;
  #hasBegun = false;
  #wasShort = false;
  /** What was known of the stream when it last had every committed entry. */
  #wholeOn: Ledger['broker'] = null;
  #isAdopting = false;
  #adoptTries = 0;
  /** What cannot be read, as last logged. */
  #awaited: string | null = null;
  #lock: { readonly sequence: number; readonly text: string } | null = null;
  /** Consecutive times that following stopped before an entry arrived. */
  #restarts = 0;
  #bytes = 0;
  #lastEntryAt: number;

  constructor(options: ReplicaOptions) {
    this.#options = options;
    this.#lastEntryAt = options.clock.now();
  }

  get state(): FleetState {
    return this.#state;
  }

  /** Hash of the last applied entry, which the next entry must carry as `previous`. */
  get lastHash(): string {
    return this.#lastHash;
  }

  /** Bytes of all entries that this process has read or written. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Sequence of the last entry known to be in the ledger. */
  get committedSequence(): number {
    return this.#anchor?.sequence ?? 0;
  }

  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** Describes the committed entries missing from the ledger and the remedy, or null if none are known to be missing. */
  get shortage(): string | null {
    return this.#shortage?.text ?? null;
  }

  /** Names the entry at which the replica waits for lack of its encryption key, or null. */
  get lockedBy(): string | null {
    return this.#lock !== null && this.#lock.sequence > this.#state.sequence ? this.#lock.text : null;
  }

  /** The stream has lacked the last committed entry since that was read, so another entry may have its sequence now. */
  get wasShort(): boolean {
    return this.#wasShort;
  }

  /** Monotonic time at which the last entry arrived. */
  get lastEntryAt(): number {
    return this.#lastEntryAt;
  }

  follow(): void {
    this.#shouldFollow = true;
    if (this.#following !== null || this.#isBroken || this.#isAdopting) return;
    const following = this.#options.ledger.follow(this.#state.sequence + 1, {
      mayLag: this.#options.mayLag === true,
      entry: (sequence, data) => {
        if (this.#following === following) this.receive(sequence, data);
      },
      stopped: (reason, end) => {
        if (this.#following !== following) return;
        this.#options.log.debug({ reason }, 'following stopped');
        this.#followLater();
        if (end !== undefined) this.foundEnd(end, this.committedSequence);
        if (typeof end === 'number') this.#options.onUnconfirmed?.();
      },
      locked: (sequence, missingKey) => {
        if (this.#following === following) this.#locked(sequence, missingKey);
      },
      begun: (last) => {
        if (this.#following !== following) return;
        if (last >= this.committedSequence) this.#isWhole();
        if (this.#hasBegun && last === this.committedSequence) this.#options.onUnconfirmed?.();
        this.#hasBegun = true;
      },
    });
    this.#following = following;
  }

  /** Whether a state that has been read to the ledger's end, or beyond this replica, lacks the last entry of this replica. */
  isDiscardedIn(other: FleetState): boolean {
    const { terms, sequence } = this.#state;
    const own = terms.at(-1);
    return own !== undefined && (other.sequence < sequence || lacksEntry(other.terms, { ...own, sequence }));
  }

  /** An entry is about to be written for which this process waits. */
  hurry(): void {
    this.#following?.hurry?.();
  }

  /** Stops following until `follow` is called. The state is kept. */
  pause(): void {
    this.#shouldFollow = false;
    this.#following?.close();
    this.#following = null;
  }

  /** Applies one entry, if it is the next. Earlier ones are ignored. */
  receive(sequence: number, data: Uint8Array): void {
    const { state } = this;
    if (sequence <= state.sequence || this.#isBroken) return;
    const entry = decodeEntry(data);
    if (entry === null) {
      this.#break(
        newerEntry(sequence, data) ?? `ledger entry ${sequence} is not an entry, or has an unknown version`,
      );
      return;
    }
    if (sequence > state.sequence + 1) {
      this.#jumped(sequence, entry.genesis);
      return;
    }
    const hash = hashOf(data);
    const wrong = this.#estrangement(entry, sequence, hash) ?? this.#mismatch(entry);
    if (wrong !== null) {
      this.#break(`ledger entry ${sequence} ${wrong}`);
      return;
    }
    this.#lastEntryAt = this.#options.clock.now();
    const hadReadMuch = this.#hasReadMuch();
    this.#options.beforeEntry?.(entry);
    try {
      applyEntry(state, entry, sequence, this.#options.charts);
    } catch (cause) {
      this.#break(
        cause instanceof NewerFormat ? cause : `ledger entry ${sequence} cannot be applied: ${String(cause)}`,
      );
      return;
    }
    this.#lastHash = hash;
    this.#count(data);
    this.#adoptTries = this.#restarts = 0;
    this.#awaited = null;
    this.#commit(entry.genesis, sequence);
    this.#options.onEntry(entry, sequence);
    state.tasks.compress();
    if (!hadReadMuch && this.#hasReadMuch()) this.#lookAhead(entry.genesis);
  }

  /** Stops the replica if this is the sequence of its last committed entry, and holds other bytes. */
  compare(sequence: number, data: Uint8Array): void {
    if (!this.#isBroken && sequence === this.#anchor?.sequence && hashOf(data) !== this.#anchor.hash)
      this.#break(`ledger entry ${sequence} has changed: the stream was restored from an older backup`);
  }

  /** Records that our own entry was acknowledged. Its events have already been applied. */
  advance(data: Uint8Array, sequence: number): void {
    this.#state.tasks.compress();
    this.#lastHash = hashOf(data);
    this.#count(data);
    this.#commit(this.#state.genesis, sequence);
    this.#lastEntryAt = this.#options.clock.now();
  }

  /**
   * Checks the stream's last sequence against `committed`, the `committedSequence` at the time of the query. A broker fail-over can
   * hide committed entries briefly, so they count as lost only after `lossPatienceMs`. A missing stream proves no loss, however long it
   * is missing: the server may have started with a wrong key or folder.
   */
  foundEnd(last: StreamEnd, committed: number): void {
    if (this.#isBroken) return;
    const { clock, lossPatienceMs } = this.#options;
    if (committed === 0 || (last !== 'missing' && last >= committed)) {
      this.#isWhole();
      return;
    }
    if (last === 'missing') {
      this.#short = null;
      const what = `is missing, and entry ${committed} was in it`;
      this.#lacks(last, `${what}; this process waits for it: ${LEDGER_MISSING_REMEDY}`);
      return;
    }
    const now = clock.now();
    this.#short = found(this.#short, { now, gapMsMax: lossPatienceMs });
    const what = `${last === 0 ? 'is empty' : `ends at entry ${last}`}, and entry ${committed} was in it: the stream was recreated, or restored from an older backup`;
    this.#lacks(last, `${what}; electable agents stop if this lasts for ${lossPatienceMs / 1_000} s`);
    if (now - this.#short.since >= lossPatienceMs || this.#hasNewMark()) this.#break(`the ledger ${what}`);
  }

  /** `conclave restore` has created the stream since it was last complete, so no fail-over explains what it lacks. */
  #hasNewMark(): boolean {
    const mark = this.#options.ledger.broker?.restore;
    return mark !== undefined && this.#wholeOn !== null && mark.id !== this.#wholeOn.restore?.id;
  }

  /** `what` continues "the ledger". It is logged when the stream goes missing, and when it turns out to be too short. */
  #lacks(last: StreamEnd, what: string): void {
    const isMissing = last === 'missing';
    this.#wasShort = true;
    if (this.#shortage?.isMissing !== isMissing)
      this.#options.log.error({ last, committed: this.committedSequence }, `the ledger ${what}`);
    this.#shortage = { isMissing, text: `it ${what}` };
  }

  /** Discards the state and replays, because applied events may not be in the ledger. */
  restart(): void {
    this.pause();
    this.#state = emptyState();
    this.#lastHash = '';
    this.follow();
  }

  /** Handles a gap in the sequences: entries were purged, or the broker skipped what it cannot read. A snapshot may cover either. */
  #jumped(first: number, genesis: string): void {
    if (this.#isAdopting) return;
    this.#loadNewest(genesis, (loaded) => {
      if (loaded.kind === 'unavailable') {
        this.#options.log.debug({ reason: loaded.reason }, 'no snapshot can be read now');
        this.#followLater();
      } else if (loaded.kind === 'restored' && loaded.restored.state.sequence + 1 >= first)
        this.#adopt(loaded.restored);
      else if (loaded.unreadable !== null) this.#await(loaded.unreadable);
      else if (loaded.newerFormat !== null) this.#break(loaded.newerFormat);
      else this.#adoptLater(loaded.kind === 'restored' ? loaded.restored.state.sequence : 0);
    });
  }

  #count({ length }: Uint8Array): void {
    this.#bytes += length;
    if (this.#bytes % GROWTH_STEP_BYTES < length) this.#options.onGrown?.();
  }

  #hasReadMuch(): boolean {
    const { sequence, tasksCreated } = this.#state;
    return Math.max(sequence, tasksCreated / LOOK_AHEAD_TASKS_PER_ENTRY) >= this.#options.snapshotEntries;
  }

  /** Skips a long replay by loading the newest snapshot, if there is one: the ledger may hold a day of entries. */
  #lookAhead(genesis: string): void {
    // Not while a candidate is reading entries one by one instead of following.
    if (this.#following === null) return;
    this.#loadNewest(genesis, (loaded) => {
      if (loaded.kind === 'restored') this.#adopt(loaded.restored);
      else this.follow();
    });
  }

  /** Suspends following while it loads. `use` is called only if the replica should still be following. */
  #loadNewest(genesis: string, use: (loaded: Loaded) => void): void {
    this.#following?.close();
    this.#following = null;
    this.#isAdopting = true;
    loadNewest({ ...this.#options, genesis }, (loaded) => {
      this.#isAdopting = false;
      // The replica is paused during a claim, when nothing may be applied past the claimed sequence.
      if (!this.#isBroken && this.#shouldFollow) use(loaded);
    });
  }

  /** No snapshot covers the gap: the newest ends at `covered`. Entries are lost only if the ledger's bounds exclude them. */
  #adoptLater(covered: number): void {
    this.#adoptTries += 1;
    if (this.#adoptTries < ADOPT_TRIES_MAX) {
      // Reset the backoff: the stream is reachable, and only the snapshot is missing.
      this.#restarts = 0;
      this.#followLater();
      return;
    }
    readFirst(this.#options.ledger, (first) => {
      if (this.#isBroken || !this.#shouldFollow) return;
      const needed = Math.max(covered, this.#state.sequence) + 1;
      if (first === null) this.#followLater();
      else if (first <= needed) this.#await(unreadableText(`entry ${needed} of the ledger`));
      else if (this.#awaited === null)
        this.#break(`the ledger begins at ${first}, and no snapshot covers the entries before it`);
      else {
        // The unreadable entry has been purged meanwhile, so look for the snapshot of that purge.
        this.#awaited = null;
        this.#adoptTries = 0;
        this.#followLater();
      }
    });
  }

  /** This process will never open that entry. Only a snapshot that covers it helps, and only if the ledger goes on with a key that it has. */
  #locked(sequence: number, missingKey: string): void {
    this.#following = null;
    this.#isAdopting = true;
    const wait = (): void => {
      const text = unreadableText(`entry ${sequence} of the ledger`, missingKey);
      this.#lock = { sequence, text };
      this.#await(text);
    };
    readGenesis(this.#options.ledger, (genesis) => {
      this.#isAdopting = false;
      if (this.#isBroken || !this.#shouldFollow) return;
      if (genesis === null) wait();
      else
        this.#loadNewest(genesis, (loaded) => {
          if (loaded.kind === 'restored' && loaded.restored.state.sequence >= sequence)
            this.#adopt(loaded.restored);
          else wait();
        });
    });
  }

  /** Tries again until the data can be read, or a newer snapshot makes it unnecessary. */
  #await(why: string): void {
    if (this.#awaited !== why) this.#options.log.error({}, why);
    this.#awaited = why;
    this.#followLater();
  }

  #adopt({ state, lastHash }: Restored): void {
    const { genesis, sequence } = state;
    const known = this.#anchor?.genesis ?? this.#state.genesis;
    if (known !== '' && known !== genesis) {
      this.#break(
        `the snapshot of ${sequence} belongs to a different ledger than ${known}: the stream was recreated`,
      );
      return;
    }
    if (sequence > this.#state.sequence) {
      // The entries that would break the hash chain are purged.
      if (this.isDiscardedIn(state)) {
        this.#break(
          `the snapshot of ${sequence} lacks entry ${this.#state.sequence}: the stream was restored from an older backup`,
        );
        return;
      }
      this.#state = state;
      this.#lastHash = lastHash;
      this.#commit(genesis, sequence);
      this.#lastEntryAt = this.#options.clock.now();
      this.#options.log.info({ sequence }, 'resumed from a snapshot');
      this.#options.onAdopted();
    }
    this.follow();
  }

  #followLater(): void {
    this.#following?.close();
    this.#following = null;
    this.#restarts += 1;
    const { clock, random } = this.#options;
    const pace = { baseMs: RESTART_MS, maxMs: RESTART_MS_MAX };
    clock.setTimeout(
      () => {
        if (this.#shouldFollow) this.follow();
      },
      patienceMs({ ...pace, tries: this.#restarts, randomness: () => random.next() }),
    );
  }

  #commit(genesis: string, sequence: number): void {
    if (sequence <= this.committedSequence) return;
    this.#anchor = { genesis, sequence, hash: this.#lastHash };
    this.#wasShort = false;
    this.#isWhole();
  }

  #isWhole(): void {
    this.#wholeOn = this.#options.ledger.broker;
    this.#short = null;
    if (this.#shortage === null) return;
    this.#shortage = null;
    this.#options.log.warn({ committed: this.committedSequence }, 'the ledger is complete again');
  }

  /** Why the entry is not from the ledger followed so far, or null. */
  #estrangement(entry: Entry, sequence: number, hash: string): string | null {
    const anchor = this.#anchor;
    if (anchor === null) return null;
    if (entry.genesis !== anchor.genesis)
      return `belongs to a different ledger than ${anchor.genesis}: the stream was recreated`;
    if (sequence === anchor.sequence && hash !== anchor.hash)
      return 'differs from the committed entry: the stream was truncated and rewritten';
    return null;
  }

  /** Why the entry does not continue the chain, or null. */
  #mismatch(entry: Entry): string | null {
    const { state } = this;
    if (entry.previous !== this.#lastHash) return 'does not continue the hash chain';
    const isStart = entry.events[0]?.type === 'term.started';
    if (entry.term !== state.term + (isStart ? 1 : 0)) return `has term ${entry.term} after ${state.term}`;
    if (!isStart && entry.incarnation !== state.leader?.incarnation)
      return 'was not written by the leader of its term';
    if (!isStart && state.handover !== null) return 'follows the handover of its term';
    return null;
  }

  #break(reason: string | NewerFormat): void {
    this.#isBroken = true;
    this.pause();
    this.#options.onBroken(
      reason instanceof NewerFormat ? reason : new ConclaveError('LEDGER_BROKEN', `${reason}; ${ADVICE}`),
    );
  }
}
