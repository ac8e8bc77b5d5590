/**
 * Keeps the ledger from growing: DESIGN §3, rule 7. When enough was written since the last snapshot, one process of the
 * fleet saves its state, reads it back, and has what nobody needs any more purged: never beyond the older of the two
 * newest snapshots, and not what is kept for those who look at the past, unless the ledger is nearly full (ADR 0020).
 *
 * Whose turn it is needs no agreement, since two snapshots do no harm: each waits a little longer than those before
 * it by id, the leader longest. A snapshot is of a state that stands between two entries, all of them in the ledger.
 *
 * I13  Nothing is purged that two snapshots do not cover, each read back from the store by this process, also its own,
 *      and of which the older one is proven to be of this very stream. Nothing good is dropped unless two good ones
 *      stand before it, by entry and name: so the newest two are always there, whatever several processes drop at once.
 */
import { snapshotOf } from '../../domain/snapshot/snapshot.ts';
import type { AgentId } from '../../domain/model/ids.ts';
import { snapshotIntervalBytes } from '../../domain/retention/ledger-size.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { Clock, Ledger, LedgerConnection, StoredSnapshot, TimerHandle } from '../../ports.ts';
import { encode } from '../../wire/codec.ts';
import { decodeEntry, hashOf } from '../../wire/entry.ts';
import { heldForPast, unneeded, type Bounds } from './kept-past.ts';
import type { Log } from '../messaging/log.ts';
import type { Replica } from './replica.ts';
import type { Roster } from '../heartbeats/roster.ts';
import { answerTo, attempt, available, GivenUp, run, type Steps } from '../../steps.ts';
import { listOf } from './snapshot-loader.ts';
import { KEPT, pointOf, StoredSnapshots, type Point, type Sorted } from './stored-snapshots.ts';

export interface SnapshotterOptions {
  readonly clock: Clock;
  readonly ledger: Ledger;
  readonly settings: Pick<
    Settings,
    'ledgerFullShare' | 'ledgerKeptMs' | 'snapshotBytes' | 'snapshotEntries' | 'snapshotLookMs'
  >;
  readonly replica: Pick<Replica, 'state' | 'lastHash' | 'committedSequence' | 'bytes'>;
  readonly roster: Pick<Roster, 'candidates'>;
  readonly id: AgentId;
  readonly log: Log;
  /** The state holds nothing that is not in the ledger, and all that was in it when this process began. */
  readonly isSettled: () => boolean;
  /** Runs when the state is likely to be settled; perhaps never. */
  readonly settle: (run: () => void) => void;
  readonly isLeader: () => boolean;
  /** The replica is kept up to date. */
  readonly isFollowing: () => boolean;
  /** Nobody leads, as far as is known. */
  readonly isVacant: () => boolean;
}

/** A snapshot is also due after so many completed tasks for each of `snapshotEntries`: like tasks take hardly any bytes, but time to replay. */
const SNAPSHOT_TASKS_PER_ENTRY = 30;
/** Nobody leads for so many looks: perhaps because the ledger is full. */
const VACANT_LOOKS = 3;
/** Each waits for so much more than the one before it. */
const TURN_SHARE = 0.25;
/** For whatever is under way to be stored. */
const SETTLE_MS = 5_000;
/** After a failure it waits twice as long as after the one before. */
const PAUSE_MS_MAX = 300_000;

export class Snapshotter {
  readonly #options: SnapshotterOptions;
  #timer: TimerHandle | null = null;
  #connection: LedgerConnection | null = null;
  #isBusy = false;
  #isUrged = false;
  #vacantLooks = 0;
  #failures = 0;
  #lastError: string | null = null;
  #notBefore = 0;
  readonly #stored: StoredSnapshots;
  #isClosed = false;
  /** The last entry that the newest known snapshot covers. */
  #sequence = 0;
  /** What the replica had read then. */
  #bytes = 0;
  #completed = 0;

  constructor(options: SnapshotterOptions) {
    this.#options = options;
    this.#stored = new StoredSnapshots(options.log);
  }

  /** Why the last pass failed, for as long as a snapshot is due; otherwise null. */
  get error(): string | null {
    if (this.#lastError === null || !this.#options.isFollowing()) return null;
    return this.#isUrged || this.#isDue() ? this.#lastError : null;
  }

  start(): void {
    this.#timer = this.#options.clock.setTimeout(() => {
      this.start();
    }, this.#options.settings.snapshotLookMs);
    this.look();
  }

  /** The ledger is nearly full: as soon as it can be, whoever's turn it is. */
  urge(): void {
    this.#isUrged = true;
    this.look();
  }

  /** Begins, if it is time. */
  look(): void {
    const { isVacant, isFollowing } = this.#options;
    if (!isFollowing()) return;
    this.#vacantLooks = isVacant() ? this.#vacantLooks + 1 : 0;
    const isStuck = this.#vacantLooks >= VACANT_LOOKS;
    if (this.#isBusy || this.#isClosed || this.#options.clock.now() < this.#notBefore) return;
    if (!this.#isUrged && !isStuck && !this.#isDue()) return;
    this.#isBusy = true;
    this.#options.ledger.connect((outcome) => {
      if (outcome.kind !== 'opened') {
        // Such as a limit on connections, under which everything else still works.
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

  #isDue(): boolean {
    const { ledger, replica, settings } = this.#options;
    const patience = 1 + TURN_SHARE * this.#turn();
    const entries = replica.committedSequence - this.#sequence;
    const bytes = replica.bytes - this.#bytes;
    const completed = replica.state.counts.outcomes.completed - this.#completed;
    if (completed >= SNAPSHOT_TASKS_PER_ENTRY * settings.snapshotEntries * patience) return true;
    return (
      entries >= settings.snapshotEntries * patience ||
      bytes >= snapshotIntervalBytes(settings, ledger.broker?.bytesMax) * patience
    );
  }

  /** How many come before this one. */
  #turn(): number {
    const { roster, id, isLeader, replica } = this.#options;
    const leader = replica.state.leader?.id;
    const others = roster.candidates().filter((each) => each.id !== id && each.id !== leader);
    return isLeader() ? others.length : others.filter((each) => each.id < id).length;
  }

  /** One pass; what ends it early is thrown. */
  *#shorten(connection: LedgerConnection, isStuck: boolean): Steps<undefined> {
    if (isStuck && !(yield* this.#isFull(connection))) return;
    this.#isUrged ||= isStuck;
    const snapshots = yield* listOf(connection.snapshots);
    this.#noteNewest(snapshots);
    if (!this.#isUrged && !this.#isDue()) return;
    if (this.#failures > 0 && snapshots.length > KEPT) yield* this.#makeRoom(connection, snapshots);
    for (let taken = 1; ; taken += 1) {
      const genesis = yield* this.#take(connection);
      if (genesis === null) return;
      const { older, held } = yield* this.#tidy(connection, genesis);
      if (older !== undefined) {
        yield* this.#purge(connection, older, held);
        return;
      }
      // A ledger that is nearly full cannot wait for the next one.
      if (!this.#isUrged || taken >= KEPT) return;
    }
  }

  /** Nobody leads: if it is because nothing fits into the ledger any more, whoever can makes room. */
  *#isFull(connection: LedgerConnection): Steps<boolean> {
    const bounds = yield* answerTo(connection.readBounds.bind(connection));
    return (
      bounds.kind === 'bounds' && bounds.bytes > this.#options.settings.ledgerFullShare * bounds.bytesMax
    );
  }

  /** Somebody else may have taken one since. */
  #noteNewest(snapshots: readonly StoredSnapshot[]): void {
    // One that is far ahead is of another ledger, which this one replaced.
    const { replica, settings } = this.#options;
    const aheadMax = replica.committedSequence + settings.snapshotEntries;
    const newest = snapshots.findLast(
      ({ name, sequence }) => sequence <= aheadMax && !this.#stored.isForeign(name, replica.state.genesis),
    );
    if (newest !== undefined && newest.sequence > this.#sequence) this.#note(newest.sequence);
  }

  /** The last pass failed, perhaps because the store is full: nothing is held for the past before the next try. */
  *#makeRoom(connection: LedgerConnection, snapshots: readonly StoredSnapshot[]): Steps<void> {
    const { genesis } = this.#options.replica.state;
    const { useless } = yield* this.#sort(connection, { genesis, snapshots, held: [] });
    yield* this.#stored.drop(connection.snapshots, useless);
  }

  /** Saves a snapshot of this ledger, and gives the ledger's name; null: the state is not the ledger's now. */
  *#take(connection: LedgerConnection): Steps<string | null> {
    const { replica, isSettled, log } = this.#options;
    const isInTime = yield* answerTo(this.#settle.bind(this));
    if (!isInTime) throw new GivenUp('the state did not settle');
    if (!isSettled() || this.#isClosed) return null;
    const point = pointOf(replica);
    const data = this.#encodeState();
    yield* this.#prove(connection, point);
    yield* this.#stored.save(connection.snapshots, point, data);
    log.info({ sequence: point.sequence, bytes: data.length }, 'snapshot saved');
    this.#note(point.sequence);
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

  #encodeState(): Uint8Array {
    const { replica } = this.#options;
    try {
      return encode(snapshotOf(replica.state, replica), 'msgpack');
    } catch (error) {
      throw new GivenUp(`the state could not be written: ${String(error)}`);
    }
  }

  /**
   * Goes on if this point is one of the stream's own: its last entry, or the one before an entry that names it. A
   * stream that was made anew or written anew behind our back is not ours to shorten.
   */
  *#prove(connection: LedgerConnection, { genesis, sequence, lastHash }: Point): Steps<Bounds> {
    const bounds = available(yield* answerTo(connection.readBounds.bind(connection)));
    const { last } = bounds;
    if (sequence > last)
      throw new GivenUp(`the ledger ends at ${last}, before ${sequence}: it is another one`);
    const isLast = sequence === last;
    const slot = yield* answerTo(connection.readSlot.bind(connection, isLast ? sequence : sequence + 1));
    // Purged by somebody else meanwhile, or not to be read now.
    if (slot.kind !== 'entry') throw new GivenUp();
    const entry = decodeEntry(slot.data);
    const isOurs = entry?.genesis === genesis && (isLast ? hashOf(slot.data) : entry.previous) === lastHash;
    if (isOurs) return bounds;
    throw new GivenUp(`entry ${sequence} of the ledger is not the one that was read: it is another ledger`);
  }

  /** Finds the two newest that are good, and drops what nobody needs. */
  *#tidy(
    connection: LedgerConnection,
    genesis: string,
  ): Steps<{ readonly older: Point | undefined; readonly held: readonly StoredSnapshot[] }> {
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
  ): Steps<Sorted> {
    return this.#stored.sort(connection.snapshots, { ...of, isUrged: () => this.#isUrged });
  }

  /** Those that stay for the past: none where the ledger is to be short. */
  *#hold(
    connection: LedgerConnection,
    snapshots: readonly StoredSnapshot[],
  ): Steps<readonly StoredSnapshot[]> {
    const older = this.#options.settings.ledgerKeptMs === 0 ? [] : snapshots.slice(0, -KEPT);
    // Who is in a hurry reads none of them back: the next pass finds them behind the purge.
    if (older.length === 0 || this.#isUrged) return older;
    const bounds = available(yield* answerTo(connection.readBounds.bind(connection)));
    return heldForPast(older, { ...bounds, newestBytes: snapshots.at(-1)?.bytes ?? 0 });
  }

  /** Never the last entry: a follower has to find where the ledger goes on. */
  *#purge(connection: LedgerConnection, older: Point, held: readonly StoredSnapshot[]): Steps<void> {
    const bounds = yield* this.#prove(connection, older);
    const { first, last } = bounds;
    const points = [...held, older].map(({ sequence }) => sequence);
    const needless = yield* this.#needless(connection, points, bounds);
    const upTo = Math.min(older.sequence, last - 1, needless);
    if (upTo >= first) {
      const purged = available(yield* answerTo(connection.purge.bind(connection, upTo)));
      if (purged.kind === 'refused') throw new GivenUp('it would have emptied the ledger');
      this.#options.log.info({ first: purged.first }, 'ledger purged');
    }
    this.#isUrged = false;
  }

  /** The entry up to which nobody needs the ledger; a ledger that is to be short, or has to be, nobody needs. */
  *#needless(connection: LedgerConnection, points: readonly number[], bounds: Bounds): Steps<number> {
    const { replica, settings } = this.#options;
    if (this.#isUrged || settings.ledgerKeptMs === 0) return Infinity;
    const before = replica.state.at - settings.ledgerKeptMs;
    return yield* unneeded(connection, { points, before, bounds });
  }

  #note(sequence: number): void {
    this.#sequence = sequence;
    this.#bytes = this.#options.replica.bytes;
    this.#completed = this.#options.replica.state.counts.outcomes.completed;
  }

  /** Over, for now. `reason`: it did not work, and is tried again, later each time; null: it did, or need not. */
  #end(reason: string | null): void {
    const { clock, log, settings } = this.#options;
    this.#lastError = this.#isUrged || this.#isDue() ? reason : null;
    if (reason === null) this.#failures = 0;
    else if (!this.#isClosed) {
      this.#failures += 1;
      const pauseMs = Math.min(PAUSE_MS_MAX, settings.snapshotLookMs * 2 ** this.#failures);
      this.#notBefore = clock.now() + pauseMs;
      log.warn({ reason, againInMs: pauseMs }, 'the ledger could not be shortened');
    }
    this.#connection?.close();
    this.#connection = null;
    this.#isBusy = false;
  }
}
