/**
 * Bounds the ledger's size (ledger rule 7 in docs/internals/design.md). When a snapshot is due, one process saves its state,
 * reads it back, and purges the ledger. The purge never passes the older of the two newest snapshots, and spares the entries
 * retained for historical reads unless the ledger is nearly full.
 *
 * `snapshot-schedule.ts` says whose turn it is. A snapshot is taken between two entries and contains only committed events.
 *
 * I13  An entry is purged only if two snapshots cover it, this process has read both back from the store (even its own), and the
 *   older one is proven to belong to this stream. A valid snapshot is dropped only if two valid ones are newer, by sequence and
 *   name, so the newest two survive concurrent drops by several processes.
 */
import { doubledMs } from '../../lib/backoff.ts';
import { erasedBefore } from '../../domain/retention/erasure-feature.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { LedgerConnection, StoredSnapshot, TimerHandle } from '../../ports.ts';
import { decodeEntry, hashOf } from '../../wire/encoding/entry.ts';
import { heldForPast, unneeded, type Bounds } from './kept-past.ts';
import type { Log } from '../messaging/log.ts';
import { answerTo, attempt, available, Abandoned, paced, run, type Coroutine } from '../../coroutine.ts';
import { encodeSteps, listOf } from './snapshot-loader.ts';
import { SnapshotSchedule, type SnapshotScheduleOptions } from './snapshot-schedule.ts';
import { KEPT, pointOf, StoredSnapshots, type Point, type Sorted } from './stored-snapshots.ts';

export interface SnapshotterOptions extends SnapshotScheduleOptions {
  readonly settings: Pick<
    Settings,
    'ledgerFullShare' | 'ledgerKeptMs' | 'snapshotBytes' | 'snapshotEntries' | 'snapshotLookMs'
  >;
  readonly log: Log;
  /** Whether the state holds only committed events, and everything that the ledger held when this process started. */
  readonly isSettled: () => boolean;
  /** Calls `run` when the state is likely to be settled. May never call it. */
  readonly settle: (run: () => void) => void;
  /** Whether the replica is being kept up to date. */
  readonly isFollowing: () => boolean;
  /** Whether no leader is known. */
  readonly isVacant: () => boolean;
}

/** After this many checks without a leader, test whether a full ledger is the cause. */
const VACANT_POLLS = 3;
/** How long to wait for pending entries to be committed. */
const SETTLE_MS = 5_000;
/** Upper limit of the exponential backoff after failures. */
const PAUSE_MS_MAX = 300_000;

export class Snapshotter {
  readonly #options: SnapshotterOptions;
  #timer: TimerHandle | null = null;
  #connection: LedgerConnection | null = null;
  #isBusy = false;
  #isUrged = false;
  #vacantPolls = 0;
  #failures = 0;
  #lastError: string | null = null;
  #notBefore = 0;
  /** The entry of the latest rewrite that this process knows to be complete. */
  #rewritten = 0;
  readonly #stored: StoredSnapshots;
  #isClosed = false;
  readonly #schedule: SnapshotSchedule;

  constructor(options: SnapshotterOptions) {
    this.#options = options;
    this.#stored = new StoredSnapshots(options);
    this.#schedule = new SnapshotSchedule(options);
  }

  /** Why the last pass failed, for as long as a snapshot is due; otherwise null. */
  get error(): string | null {
    if (this.#lastError === null || !this.#options.isFollowing()) return null;
    return this.#isUrged || this.#schedule.isDue() ? this.#lastError : null;
  }

  get isStateOversized(): boolean {
    return this.#stored.isStateOversized;
  }

  start(): void {
    this.#timer = this.#options.clock.setTimeout(() => this.start(), this.#options.settings.snapshotLookMs);
    this.look();
  }

  /** Requests a snapshot as soon as possible, out of turn. Call when the ledger is nearly full. */
  urge(): void {
    this.#isUrged = true;
    this.look();
  }

  /** Call as the ledger grows: large values can fill much of it between two periodic checks. */
  grown(): void {
    if (!this.#isBusy && !this.#options.isVacant() && this.#schedule.isDue()) this.look();
  }

  /** Starts a pass if one is due. */
  look(): void {
    const { isVacant, isFollowing } = this.#options;
    if (!isFollowing()) return;
    this.#vacantPolls = isVacant() ? this.#vacantPolls + 1 : 0;
    const isStuck = this.#vacantPolls >= VACANT_POLLS;
    if (this.#isBusy || this.#isClosed || this.#options.clock.now() < this.#notBefore) return;
    if (!this.#isUrged && !isStuck && this.#dueRewrite === 0 && !this.#schedule.isDue()) return;
    this.#isBusy = true;
    this.#options.ledger.connect((outcome) => {
      if (outcome.kind !== 'opened') {
        // Record the reason: with a connection limit, for example, nothing else would show a fault.
        this.#lastError = outcome.kind === 'broken' ? outcome.error.message : outcome.reason;
        this.#isBusy = false;
        return;
      }
      this.#connection = outcome.connection;
      if (this.#isClosed) this.#end(null);
      else
        run(attempt(this.#shorten(outcome.connection, isStuck)), (failed) => {
          this.#end(failed === undefined || failed.reason === '' ? null : failed.reason);
        });
    });
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
    this.#connection?.close();
  }

  /** One pass of snapshot and purge. Throws to give up early. */
  *#shorten(connection: LedgerConnection, isStuck: boolean): Coroutine<undefined> {
    if (isStuck && !(yield* this.#isFull(connection))) return;
    this.#isUrged ||= isStuck;
    if (this.#dueRewrite > 0) yield* this.#rewrite(connection, this.#dueRewrite);
    const snapshots = yield* listOf(connection.snapshots);
    this.#noteNewest(snapshots);
    if (!this.#isUrged && !this.#schedule.isDue()) return;
    if (this.#failures > 0 && snapshots.length > KEPT) yield* this.#freeCapacity(connection, snapshots);
    for (let taken = 1; ; taken += 1) {
      const genesis = yield* this.#take(connection);
      if (genesis === null) return;
      const { older, held } = yield* this.#tidy(connection, genesis);
      if (older !== undefined) {
        yield* this.#purge(connection, older, held);
        return;
      }
      // A purge needs two snapshots. If the ledger is nearly full, take the second one now.
      if (!this.#isUrged || taken >= KEPT) return;
    }
  }

  /** The entry of a rewrite that this process must see to, or 0. */
  get #dueRewrite(): number {
    const { replica, isLeader } = this.#options;
    const { sequence = 0 } = replica.state.rewrite ?? {};
    return sequence > this.#rewritten && isLeader() ? sequence : 0;
  }

  /** Removes every entry and snapshot from before this entry. The purge comes last, so the ledger's start shows that all is done. */
  *#rewrite(connection: LedgerConnection, sequence: number): Coroutine<void> {
    const { snapshots: store } = connection;
    const { first } = available(yield* answerTo(connection.readBounds.bind(connection)));
    if (first < sequence) {
      this.#isUrged = true;
      for (let taken = 0; taken < KEPT; taken += 1)
        if ((yield* this.#take(connection)) === null) throw new Abandoned();
      const { snapshots, incomplete = [] } = available(yield* answerTo(store.listSnapshots.bind(store)));
      const { genesis } = this.#options.replica.state;
      const { kept, useless } = yield* this.#sort(connection, { genesis, snapshots, held: [] });
      const older = kept[KEPT - 1];
      if (older === undefined || older.sequence < sequence)
        throw new Abandoned('the new snapshots are not listed yet');
      for (const { name } of [...useless, ...incomplete.filter((each) => each.sequence < sequence)])
        available(yield* answerTo(store.dropSnapshot.bind(store, name)));
      yield* this.#purge(connection, older, []);
    }
    this.#rewritten = sequence;
  }

  /** Whether the ledger is nearly full, which can prevent a term-start. Any process that can then frees space. */
  *#isFull(connection: LedgerConnection): Coroutine<boolean> {
    const bounds = yield* answerTo(connection.readBounds.bind(connection));
    return (
      bounds.kind === 'bounds' && bounds.bytes > this.#options.settings.ledgerFullShare * bounds.bytesMax
    );
  }

  /** Accounts for a snapshot that another process may have taken. */
  #noteNewest(snapshots: readonly StoredSnapshot[]): void {
    // A snapshot far ahead of the replica belongs to an earlier ledger that this one replaced.
    const { replica, settings } = this.#options;
    const aheadMax = replica.committedSequence + settings.snapshotEntries;
    const newest = snapshots.findLast(
      ({ name, sequence }) => sequence <= aheadMax && !this.#stored.isForeign(name, replica.state.genesis),
    );
    if (newest !== undefined && newest.sequence > this.#schedule.sequence)
      this.#schedule.note(this.#schedule.markAt(newest.sequence));
  }

  /** After a failed pass, drops the snapshots kept for historical reads, in case the store is full. */
  *#freeCapacity(connection: LedgerConnection, snapshots: readonly StoredSnapshot[]): Coroutine<void> {
    const { genesis } = this.#options.replica.state;
    const { useless } = yield* this.#sort(connection, { genesis, snapshots, held: [] });
    yield* this.#stored.drop(connection.snapshots, useless);
  }

  /** Saves a snapshot and returns the ledger's genesis, or null if the state is not settled. */
  *#take(connection: LedgerConnection): Coroutine<string | null> {
    const { replica, isSettled, log } = this.#options;
    const isInTime = yield* answerTo(this.#settle.bind(this));
    if (!isInTime) throw new Abandoned('the state did not settle');
    if (!isSettled() || this.#isClosed) return null;
    const point = pointOf(replica);
    const keyId = replica.state.storingKey;
    const mark = this.#schedule.markAt(point.sequence);
    const data = yield* this.#encodeState();
    yield* this.#prove(connection, point);
    yield* this.#stored.save(connection.snapshots, point, { data, keyId });
    log.info({ sequence: point.sequence, bytes: data.length }, 'snapshot saved');
    this.#schedule.note(mark);
    return point.genesis;
  }

  #settle(done: (isInTime: boolean) => void): void {
    const { clock, settle } = this.#options;
    let isOver = false;
    const giveUp = clock.setTimeout(() => {
      isOver = true;
      done(false);
    }, SETTLE_MS);
    settle(() => {
      if (isOver) return;
      clock.clearTimeout(giveUp);
      done(true);
    });
  }

  *#encodeState(): Coroutine<Uint8Array> {
    const { replica, clock } = this.#options;
    try {
      return yield* paced(encodeSteps(replica.state, replica), clock);
    } catch (error) {
      throw new Abandoned(`the state could not be written: ${String(error)}`);
    }
  }

  /**
   * Throws unless the point belongs to this stream: it must be the last entry, or the next entry must carry its hash. A stream
   * that was recreated or rewritten must not be purged.
   */
  *#prove(connection: LedgerConnection, { genesis, sequence, lastHash }: Point): Coroutine<Bounds> {
    const bounds = available(yield* answerTo(connection.readBounds.bind(connection)));
    const { last } = bounds;
    if (sequence > last)
      throw new Abandoned(`the ledger ends at ${last}, before ${sequence}: it is a different ledger`);
    const isLast = sequence === last;
    const read = yield* answerTo(connection.readSlot.bind(connection, isLast ? sequence : sequence + 1));
    // Another process purged the entry, or it cannot be read now.
    if (read.kind !== 'entry') throw new Abandoned();
    const entry = decodeEntry(read.data);
    const isOurs = entry?.genesis === genesis && (isLast ? hashOf(read.data) : entry.previous) === lastHash;
    if (isOurs) return bounds;
    throw new Abandoned(
      `entry ${sequence} of the ledger differs from the one that was read: it is a different ledger`,
    );
  }

  /** Finds the two newest valid snapshots, and drops those no longer needed. */
  *#tidy(
    connection: LedgerConnection,
    genesis: string,
  ): Coroutine<{ readonly older: Point | undefined; readonly held: readonly StoredSnapshot[] }> {
    const snapshots = yield* listOf(connection.snapshots);
    this.#stored.listed(snapshots);
    const held = yield* this.#hold(connection, snapshots);
    const found = yield* this.#sort(connection, { genesis, snapshots, held });
    const older = found.kept[KEPT - 1];
    yield* this.#stored.drop(connection.snapshots, found.useless);
    return { older, held };
  }

  #sort(
    connection: LedgerConnection,
    of: Omit<Parameters<StoredSnapshots['sort']>[1], 'isUrged'>,
  ): Coroutine<Sorted> {
    return this.#stored.sort(connection.snapshots, { ...of, isUrged: () => this.#isUrged });
  }

  /** The snapshots to keep for historical reads. None if `ledgerKeptMs` is 0. */
  *#hold(
    connection: LedgerConnection,
    snapshots: readonly StoredSnapshot[],
  ): Coroutine<readonly StoredSnapshot[]> {
    const older = this.#options.settings.ledgerKeptMs === 0 ? [] : snapshots.slice(0, -KEPT);
    // When urgent, keep them all to avoid reading them back. The next pass drops those that the purge made useless.
    if (older.length === 0 || this.#isUrged) return older;
    const bounds = available(yield* answerTo(connection.readBounds.bind(connection)));
    return heldForPast(older, { ...bounds, newestBytes: snapshots.at(-1)?.bytes ?? 0 });
  }

  /** Never purges the last entry: followers need it to find where the ledger continues. */
  *#purge(connection: LedgerConnection, older: Point, held: readonly StoredSnapshot[]): Coroutine<void> {
    const bounds = yield* this.#prove(connection, older);
    const { first, last } = bounds;
    const points = [...held, older].map(({ sequence }) => sequence);
    const needless = yield* this.#needless(connection, points, bounds);
    const upTo = Math.min(older.sequence, last - 1, needless);
    if (upTo >= first) {
      const purged = available(yield* answerTo(connection.purge.bind(connection, upTo)));
      if (purged.kind === 'refused') throw new Abandoned('it would have emptied the ledger');
      this.#options.log.info({ first: purged.first }, 'ledger purged');
    }
    this.#isUrged = false;
  }

  /** The sequence up to which history is no longer needed. Unlimited if none is retained or the ledger is nearly full. */
  *#needless(connection: LedgerConnection, points: readonly number[], bounds: Bounds): Coroutine<number> {
    const { replica, settings } = this.#options;
    if (this.#isUrged || settings.ledgerKeptMs === 0) return Infinity;
    const before = replica.state.at - settings.ledgerKeptMs;
    return yield* unneeded(connection, {
      points,
      before,
      erasedBefore: erasedBefore(replica.state, before),
      bounds,
    });
  }

  /** Ends a pass. A non-null `reason` means that it failed, and it is retried with backoff. */
  #end(reason: string | null): void {
    const { clock, log, settings } = this.#options;
    this.#lastError = this.#isUrged || this.#schedule.isDue() ? reason : null;
    if (reason === null) this.#failures = 0;
    else if (!this.#isClosed) {
      this.#failures += 1;
      const pauseMs = doubledMs({
        doublings: this.#failures,
        baseMs: settings.snapshotLookMs,
        maxMs: PAUSE_MS_MAX,
      });
      this.#notBefore = clock.now() + pauseMs;
      log.warn({ reason, againInMs: pauseMs }, 'the ledger could not be compacted');
    }
    this.#connection?.close();
    this.#connection = null;
    this.#isBusy = false;
  }
}
