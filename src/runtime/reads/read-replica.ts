/**
 * A read-only observer of a fleet: it follows the ledger and receives heartbeats, but is not an agent and decides nothing. It
 * answers from its own copy, so it works without a leader. `asOf` says how recent the copy is.
 *
 * When the ledger no longer continues the copy, as after a restore, a second copy reads it from the start. The first stays as it is until
 * the second has caught up and replaces it. So listeners never see a state that is half replayed, and the change is one gap to them.
 */
import { withNames } from '../../migrations/problem-names.ts';
import { charts } from '../../../actors/table.ts';
import type { Entry } from '../../domain/base/events.ts';
import { ledgerFaultText } from '../../domain/health/ledger-fault-text.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import { isPresent, type FleetState, type MemberStatus } from '../../domain/base/state.ts';
import type { Heartbeat } from '../../wire/messages/heartbeats.ts';
import type { Bus, Clock, Ledger, LedgerConnection, Random, Subscription } from '../../ports.ts';
import type { Subjects } from '../../wire/subjects.ts';
import type { AsOf } from '../../wire/views/views.ts';
import { Timeout } from '../messaging/timeout.ts';
import type { ElectionNews } from './election-watch.ts';
import { LedgerTime } from '../ledger/ledger-time.ts';
import { LedgerFault } from '../ledger/ledger-fault.ts';
import type { Log } from '../messaging/log.ts';
import type { ReceivedNews } from './overview/election.ts';
import { deletedBy, type DeletedTasks } from './events/event-lines.ts';
import { News } from './overview/news.ts';
import { Rejections } from '../messaging/rejections.ts';
import { Queries } from './queries.ts';
import { SequenceWaiters } from './sequence-waiters.ts';
import { Replica } from '../ledger/replica.ts';
import { Roster } from '../heartbeats/roster.ts';
import { LedgerSource } from './past/ledger-source.ts';
import { unreadableNow } from '../values/segment-reader.ts';
import { segmentsFrom } from './past/source.ts';
import type { StorageView } from '../../wire/views/storage.ts';
import { NewerFormat } from '../../domain/formats/format.ts';
import type { SeenEntry } from '../../lib/term-starts.ts';
import { endOf, proveRestore } from './restore-proof.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import { remoteArchive, type AskForRuns } from './archive/remote-archive.ts';
import { storedSettingsOf } from '../../domain/settings/stored-settings.ts';

export interface ReadReplicaOptions {
  readonly clock: Clock;
  readonly random: Pick<Random, 'next'>;
  readonly bus: Bus;
  readonly ledger: Ledger;
  readonly subjects: Subjects;
  readonly settings: Settings;
  readonly log: Log;
  /** Default: queries find only the tasks in memory. */
  readonly askForRuns?: AskForRuns;
}

const MEASURE_RETRY_MS = 500;
const DETAILS_POLL_MS = 50;
/** How often ledger faults reported by agents are checked for logging. */
const HEED_MS = 1_000;
/** Maximum news items kept for one election. */
const HEARD_MAX = 10;
const STARTING_OVER = 'the ledger was restored or changed, and is read again from its start';

type EntryListener = (entry: Entry, sequence: number, deleted: DeletedTasks | undefined) => void;

export class ReadReplica {
  readonly roster: Roster;
  readonly rejections: Rejections;
  /** Queries over this process's own copy. */
  readonly queries: Queries;
  readonly #options: ReadReplicaOptions;
  #replica: Replica;
  /** The copy that will replace `#replica`, while it catches up. */
  #successor: Replica | null = null;
  /** The sequence at which it has caught up, or Infinity until known. */
  #successorEnd = Infinity;
  #restores = 0;
  /** The start of the latest term for whose leader this process has started over. */
  #startedOverFor = 0;
  #time: LedgerTime;
  /** Connects when a cold task is first read. */
  readonly #values: LedgerSource;
  /** The ledger fault that agents report. */
  readonly #fault: LedgerFault;
  readonly #listeners = new Set<EntryListener>();
  /** The tasks that the current entry deletes. */
  #deleted: DeletedTasks | undefined;
  readonly #gapListeners = new Set<() => void>();
  readonly #waiters: SequenceWaiters;
  readonly #news = new News();
  /** Election messages since the last term-start. */
  #heard: readonly ReceivedNews[] = [];
  #brokenBy: Error | null = null;
  /** The stream's last sequence when this process started or started over, or null until known. */
  #startedBehind: number | null = null;
  readonly #measuring: Timeout;
  readonly #heeding: Timeout;
  readonly #indexing: Timeout;
  readonly #indexingDetails: Timeout;
  #online: Subscription | null = null;
  #isPrepared = false;
  #isClosed = false;

  constructor(options: ReadReplicaOptions) {
    this.#options = options;
    const { clock, ledger, log } = options;
    this.#measuring = new Timeout(clock);
    this.#heeding = new Timeout(clock);
    this.#indexing = new Timeout(clock);
    this.#indexingDetails = new Timeout(clock);
    this.#values = new LedgerSource(ledger, log);
    this.#time = new LedgerTime(clock);
    this.#waiters = new SequenceWaiters(clock);
    this.#fault = new LedgerFault(options);
    this.rejections = new Rejections(clock, log);
    const presumedMs = (): number => options.settings.heartbeatIntervalMs;
    this.roster = new Roster({ ...options, rejections: this.rejections, presumedMs });
    this.roster.onHeartbeat(({ ledgerAt }) => {
      if (ledgerAt !== null) this.#time.learn(ledgerAt);
    });
    this.#replica = this.#newReplica();
    this.queries = new Queries({
      fleet: options.subjects.fleet,
      state: () => this.state,
      segments: segmentsFrom(this.#values, unreadableNow),
      archive: options.askForRuns && remoteArchive(this, options.askForRuns),
      memberState: (id) => this.memberState(id),
      suspicionOf: (id) => (this.#isUnresponsive(id) ? 'inbox' : 'beats'),
      roster: this.roster,
      now: () => clock.now(),
      ledgerNow: () => this.ledgerNow(),
      hasLeader: () => this.hasLeader,
      broker: () => ledger.broker,
      fault: () => this.cutOffBy ?? ledgerFaultText(this.#hearsay()),
      problems: () => this.#leaderHeartbeat()?.problems?.map(withNames) ?? [],
      failingAgents: () => this.#leaderHeartbeat()?.failingAgents ?? [],
      withheldSlots: () => this.#leaderHeartbeat()?.withheldSlots ?? [],
      capacity: () => this.#leaderHeartbeat()?.capacity,
      streamCapacity: () => this.#leaderHeartbeat()?.streamRoom ?? null,
      ledgerRoundTripMs: () => this.#leaderHeartbeat()?.ledgerRoundTripMs,
      told: () => ({ news: this.#news.stories(), heard: this.#heard }),
    });
  }

  start(): void {
    this.queries.countTypes();
    this.roster.listen();
    this.#replica.follow();
    this.#measure();
    this.#heed();
    // Inspect the broker again: the connection may now be to a different or upgraded server.
    this.#online = this.#options.bus.onStatus((status) => {
      if (status === 'online') this.#measure();
    });
  }

  /** Mutated by every entry, so do not keep a reference. */
  get state(): FleetState {
    return this.#replica.state;
  }

  /** Everything that was in the ledger when this process started has been read and indexed. */
  get isCaughtUp(): boolean {
    return (
      this.#successor === null &&
      this.#startedBehind !== null &&
      this.state.sequence >= this.#startedBehind &&
      !this.#indexing.isSet
    );
  }

  /** The stream's last sequence when this process started, or null until known. */
  get startedBehind(): number | null {
    return this.#startedBehind;
  }

  /** How often the copy was replaced by one that lacks some of its entries. It changes just before the listeners of `onGap` are called. */
  get restores(): number {
    return this.#restores;
  }

  /** Set if the ledger was recreated or is permanently unreadable. The copy then stops changing. */
  get brokenBy(): Error | null {
    return this.#brokenBy;
  }

  /** Why the copy may be stale (NATS or the ledger is unreachable from here), or null. */
  get cutOffBy(): string | null {
    const { bus, ledger } = this.#options;
    if (!bus.isOnline) return 'the connection to NATS is down; this is the last known state';
    if (this.#brokenBy !== null) return `the ledger cannot be followed: ${this.#brokenBy.message}`;
    if (this.#successor !== null) return `${STARTING_OVER}; this is the last known state`;
    const fault = this.#replica.shortage ?? this.#replica.lockedBy ?? ledger.trouble;
    return fault === null ? null : `the ledger cannot be followed: ${fault}`;
  }

  get asOf(): AsOf {
    const { sequence, term } = this.state;
    return { sequence, term };
  }

  /** This process's estimate of ledger time. */
  ledgerNow(): number {
    return this.#time.now();
  }

  /** Whether the latest term's leader has not handed over, and has recently sent a heartbeat as leader. */
  get hasLeader(): boolean {
    const { leader, handover, term } = this.state;
    if (leader === null || handover !== null || !this.#isHeard(leader.id, leader.incarnation)) return false;
    const heartbeat = this.roster.get(leader.id);
    // A leader that resigned because it cannot append cannot record that. Its heartbeats continue, but without `appends`.
    return (
      heartbeat?.incarnation !== leader.incarnation ||
      heartbeat.term < term ||
      heartbeat.appends !== undefined
    );
  }

  /** The ledger's status, or `suspect` if heartbeats are late here or the leader reports it unresponsive. Null for a non-member. */
  memberState(id: AgentId): MemberStatus | null {
    const member = this.state.members.get(id);
    if (member === undefined) return null;
    const isLate = isPresent(member) && !this.#isHeard(id, member.incarnation);
    return isLate || (member.status === 'alive' && this.#isUnresponsive(id)) ? 'suspect' : member.status;
  }

  /** Whether the member sends heartbeats, but the leader's latest heartbeat lists its inbox as unresponsive. */
  #isUnresponsive(id: AgentId): boolean {
    const { leader, members } = this.state;
    const member = members.get(id);
    if (leader === null || member === undefined || !this.#isHeard(id, member.incarnation)) return false;
    const heartbeat = this.roster.get(leader.id);
    return heartbeat?.incarnation === leader.incarnation && heartbeat.deaf?.includes(id) === true;
  }

  #leaderHeartbeat(): Heartbeat | undefined {
    const { leader } = this.state;
    if (leader === null || !this.hasLeader) return undefined;
    const heartbeat = this.roster.get(leader.id);
    return heartbeat?.incarnation === leader.incarnation ? heartbeat : undefined;
  }

  /** Resolves once steps and versions are indexed. A query that came sooner would do the rest at once, and block every other request. */
  async untilDetailed(): Promise<void> {
    while (this.#indexing.isSet || this.#indexingDetails.isSet)
      await new Promise<void>((resolve) => this.#options.clock.setTimeout(resolve, DETAILS_POLL_MS));
  }

  /** What uses the storage. Other reads are answered while it is measured. */
  storage(): Promise<StorageView> {
    return new Promise((resolve) => this.queries.storage.request(this.#options.clock, resolve));
  }

  /** Resolves to true once this sequence has been applied, or to false on timeout. */
  reach(sequence: number, timeoutMs: number): Promise<boolean> {
    if (this.#successor === null && this.state.sequence >= sequence) return Promise.resolve(true);
    return this.#waiters.wait(sequence, timeoutMs);
  }

  /**
   * Call with what a leader has answered, before waiting for its sequence. A leader can answer from a restored ledger some seconds
   * before the stream shows the restore here, and the discarded entries would pass for its own.
   */
  compareWith({ startedAt, sequence }: SeenEntry): void {
    const { state } = this;
    if (sequence > state.sequence || startedAt <= Math.max(state.leaderSince, this.#startedOverFor)) return;
    this.#startedOverFor = startedAt;
    this.#startOver(`the leader has another entry ${sequence}`);
  }

  /** Calls `listen` after each entry is applied, including replayed ones. */
  onEntry(listen: EntryListener): Subscription {
    this.#listeners.add(listen);
    return { close: () => this.#listeners.delete(listen) };
  }

  /** Calls `listen` when the state is replaced by a snapshot, or after a restore. The entries that it skips are never delivered. */
  onGap(listen: () => void): Subscription {
    this.#gapListeners.add(listen);
    return { close: () => this.#gapListeners.delete(listen) };
  }

  /** Records election news, which is not in the ledger. */
  recordElectionNews(news: ElectionNews): void {
    this.#heard = [...this.#heard, { news, at: Math.round(this.ledgerNow()) }].slice(-HEARD_MAX);
  }

  close(): void {
    this.#isClosed = true;
    this.#values.close();
    this.#replica.pause();
    this.#successor?.pause();
    this.#online?.close();
    this.roster.close();
    this.#measuring.clear();
    this.#heeding.clear();
    this.#indexing.clear();
    this.#indexingDetails.clear();
    this.#waiters.close();
  }

  #newReplica(): Replica {
    const { clock, random, ledger, log, settings } = this.#options;
    const isShown = (): boolean => replica === this.#replica;
    const replica: Replica = new Replica({
      clock,
      random,
      ledger,
      charts,
      log,
      lossPatienceMs: settings.appendResignReplicatedMs,
      snapshotEntries: settings.snapshotEntries,
      beforeEntry: ({ events }) => {
        if (isShown()) this.#deleted = deletedBy(events, this.state);
      },
      onEntry: (entry, sequence) => (isShown() ? this.#entered(entry, sequence) : this.#replaceIfCaughtUp()),
      onAdopted: () => (isShown() ? this.#adopted() : this.#replaceIfCaughtUp()),
      onUnconfirmed: () => this.#measure(),
      onBroken: (error) => {
        // Only a second reading tells a ledger that was restored from one that is damaged.
        if (isShown() && !(error instanceof NewerFormat))
          this.#startOver(`it does not continue entry ${this.state.sequence}`);
        else this.#giveUp(error);
      },
    });
    return replica;
  }

  #giveUp(error: Error): void {
    this.#brokenBy = error;
    // The overview and the metrics go on with the first copy, and report the fault.
    this.#successor?.pause();
    this.#successor = null;
    this.#options.log.error({ err: error }, 'the ledger cannot be followed any more');
  }

  #startOver(reason: string): void {
    if (this.#successor !== null || this.#brokenBy !== null || this.#isClosed) return;
    this.#options.log.warn({ reason }, STARTING_OVER);
    this.#replica.pause();
    this.#successorEnd = Infinity;
    this.#successor = this.#newReplica();
    this.#successor.follow();
    this.#measure();
  }

  #replaceIfCaughtUp(): void {
    const successor = this.#successor;
    if (successor === null || successor.state.sequence < this.#successorEnd) return;
    const { genesis } = this.state;
    // A recreated ledger is more likely an accident than the fleet that the readers of this copy expect.
    if (genesis !== '' && successor.state.genesis !== genesis) {
      this.#giveUp(
        new ConclaveError('LEDGER_BROKEN', `it is not the ledger ${genesis}: the stream was recreated`),
      );
      return;
    }
    if (this.#replica.isDiscardedIn(successor.state)) this.#restores += 1;
    this.#replica = successor;
    this.#startedBehind = this.#successorEnd;
    this.#successor = null;
    this.#time = new LedgerTime(this.#options.clock);
    this.#heard = [];
    this.#adopted();
  }

  /** The ledger fault that the leader reports. Without a leader, one that any agent reports, or else the last leader's. */
  #hearsay(): string | null {
    const { leader } = this.state;
    const heartbeat = leader === null ? undefined : this.roster.get(leader.id);
    const ofLeader = heartbeat?.incarnation === leader?.incarnation ? (heartbeat?.trouble ?? null) : null;
    if (this.hasLeader) return ofLeader;
    const heard = this.roster.fault;
    if (heard !== null || leader === null || ofLeader === null) return heard;
    return `last reported by ${leader.id} before it stopped responding: ${ofLeader}`;
  }

  /** Logs ledger faults reported by agents. This process's own faults are logged where they are detected. */
  #heed(): void {
    const { bus } = this.#options;
    const heard = this.cutOffBy === null ? this.#hearsay() : null;
    if (heard !== null) this.#fault.found(heard);
    else if (bus.isOnline) this.#fault.over();
    this.#heeding.set(HEED_MS, () => this.#heed());
  }

  #entered(entry: Entry, sequence: number): void {
    this.#time.hear(entry.at, this.#startedBehind !== null && sequence > this.#startedBehind);
    this.queries.observe(entry);
    this.#news.add(entry, this.state);
    if (entry.events.some(({ type }) => type === 'term.started')) this.#heard = [];
    this.#prepare();
    for (const listen of this.#listeners) listen(entry, sequence, this.#deleted);
    this.#deleted = undefined;
    this.#waiters.reached(this.state.sequence);
  }

  #adopted(): void {
    this.#time.hear(this.state.at, false);
    this.#isPrepared = false;
    this.#indexing.clear();
    this.#indexingDetails.clear();
    this.#news.clear();
    this.queries.countTypes();
    this.#prepare();
    for (const listen of this.#gapListeners) listen();
    this.#waiters.reached(this.state.sequence);
  }

  /** Builds the indexes once, after the replay: updating them for every old entry would slow it down. */
  #prepare(): void {
    if (this.#isPrepared || !this.isCaughtUp) return;
    this.#isPrepared = true;
    this.#index();
  }

  #index(): void {
    if (!this.queries.prepareSome()) {
      this.#indexing.set(1, () => this.#index());
      return;
    }
    this.queries.prepare();
    this.#indexDetails();
  }

  /** Few reads need steps and versions, so the replica counts as caught up meanwhile. */
  #indexDetails(): void {
    if (!this.queries.prepareSomeDetails()) this.#indexingDetails.set(1, () => this.#indexDetails());
  }

  /** An agent not heard yet counts as alive until we have listened for as long as a heartbeat may be late. */
  #isHeard(id: AgentId, incarnation: string): boolean {
    const { suspectAfterIntervals } = storedSettingsOf(this.state) ?? this.#options.settings;
    const heartbeat = this.roster.get(id);
    if (heartbeat?.incarnation !== incarnation) {
      const joinedAt = this.state.members.get(id)?.joinedAt ?? this.state.leaderSince;
      const graceMs = suspectAfterIntervals * this.roster.intervalMs;
      return this.roster.listeningMs < graceMs || this.ledgerNow() - joinedAt < graceMs;
    }
    return this.roster.silenceMs(heartbeat) < suspectAfterIntervals * heartbeat.intervalMs;
  }

  /** Reads the stream's last sequence. A fleet that has never had a leader has no stream, and nothing to catch up with. */
  #measure(): void {
    const { ledger } = this.#options;
    this.#measuring.clear();
    const again = (): void => {
      if (!this.#isClosed) this.#measuring.set(MEASURE_RETRY_MS, () => this.#measure());
    };
    ledger.connect((outcome) => {
      if (this.#isClosed && outcome.kind === 'opened') outcome.connection.close();
      if (this.#isClosed) return;
      if (outcome.kind === 'opened') {
        this.#measureOn(outcome.connection, again);
        return;
      }
      const isMissing =
        outcome.kind === 'broken' && 'code' in outcome.error && outcome.error.code === 'NOT_FOUND';
      if (isMissing) this.#startedBehind ??= 0;
      else if (outcome.kind === 'broken') this.#brokenBy = outcome.error;
      else again();
    });
  }

  #measureOn(connection: LedgerConnection, again: () => void): void {
    const [replica, successor] = [this.#replica, this.#successor];
    const own = endOf(replica);
    connection.readBounds((bounds) => {
      // Bounds that were asked for before this process started over may lack the entry that caused that.
      if (bounds.kind !== 'bounds' || replica !== this.#replica || successor !== this.#successor) {
        connection.close();
        again();
        return;
      }
      const { last } = bounds;
      this.#startedBehind ??= last;
      this.#successorEnd = Math.min(this.#successorEnd, last);
      if (successor === null && own.sequence > 0) replica.foundEnd(last, own.sequence);
      this.#replaceIfCaughtUp();
      this.#prepare();
      proveRestore(connection, own, last, (isProven) => {
        connection.close();
        if (isProven && replica === this.#replica) this.#startOver(`it lacks entry ${own.sequence}`);
      });
    });
  }
}
