/**
 * The part of an electable agent that can lead. It follows the ledger, watches the leader, campaigns and leads, or sleeps while
 * others are standbys. This class wires those parts together and routes events between them.
 */
import type { ElectionCause } from '../../domain/base/events.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import type { Subscription, Ports } from '../../ports.ts';
import type { DirectivesMessage } from '../../wire/messages/heartbeats.ts';
import { DirectoryLoader } from '../archive/directory-loader.ts';
import { Campaign } from './campaign.ts';
import { Candidacy, type CandidacyOptions } from './candidacy.ts';
import { Coordinator, type CoordinatorParts } from './coordinator.ts';
import { Dormancy } from './dormancy.ts';
import { Following } from '../ledger/following.ts';
import { Snapshotter } from '../ledger/snapshotter.ts';
import { causeOf, LeaderWatch } from './leader-watch.ts';
import type { LedgerTime } from '../ledger/ledger-time.ts';
import type { Leader } from '../leader/leader.ts';
import type { DirectiveWatch } from '../heartbeats/directive-watch.ts';
import type { Replica } from '../ledger/replica.ts';
import type { FleetState } from '../../domain/base/state.ts';
import { serveLeaderless } from './leaderless-endpoints.ts';
import { Appender } from '../ledger/appender.ts';
import { Nearness } from '../ledger/nearness.ts';
import { storedValuesOf } from '../../domain/settings/stored-settings.ts';

export interface ElectorOptions extends CoordinatorParts {
  readonly ports: Ports;
  readonly rank?: CandidacyOptions['rank'];
  readonly directiveWatch: DirectiveWatch;
  /** Whether the agent is an active member, as far as this process knows. */
  readonly hasJoined: () => boolean;
  readonly onTerm: (term: number) => void;
  /** The process became or ceased to be a standby. Other agents should learn this before the next election. */
  readonly onStandby: () => void;
  /** The replica has read and applied a live entry, so its state holds only what is committed. */
  readonly onLiveEntry: (state: FleetState) => void;
  /** The process became leader, so others will probe it from now on. */
  readonly onLeading: () => void;
}

const KEY_REFUSED_MS = 30_000;

export class Elector {
  readonly replica: Replica;
  readonly ledgerTime: LedgerTime;
  readonly snapshotter: Snapshotter;
  readonly #options: ElectorOptions;
  readonly #following: Following;
  readonly #directoryLoader: DirectoryLoader;
  readonly #appender: Appender;
  readonly #nearness: Nearness;
  readonly #coordinator: Coordinator;
  readonly #campaign: Campaign;
  readonly #watch: LeaderWatch;
  readonly #candidacy: Candidacy;
  readonly #dormancy: Dormancy;
  #leaderlessEndpoints: Subscription | null = null;
  #isWithdrawn = false;
  /** Monotonic time. */
  #campaignsFrom = -Infinity;
  /** The latest term seen in the ledger. Unlike the replica's, it survives a replay. */
  #term = 0;

  constructor(options: ElectorOptions) {
    this.#options = options;
    const { roster, directiveWatch } = options;
    this.#following = this.#createFollowing();
    this.replica = this.#following.replica;
    this.ledgerTime = this.#following.ledgerTime;
    this.#directoryLoader = new DirectoryLoader({
      ...options,
      replica: this.replica,
      isCurrent: () => this.isStandby,
      leaderSource: () => this.leader?.values.keeper ?? null,
      onLoaded: options.onStandby,
    });
    this.#candidacy = new Candidacy({
      ...options,
      lacksDirectory: () => this.lacksDirectory,
      isNear: (id) => this.#nearness.isNear(id),
      state: () => this.replica.state,
      ledgerTime: this.ledgerTime,
      directives: () => directiveWatch.last,
    });
    this.#dormancy = new Dormancy({
      ...options,
      directives: directiveWatch,
      yieldsTo: (other) => this.#candidacy.yieldsTo(other),
      onDoubt: () => this.#campaign.tell({ type: 'called' }),
      isInVain: () => this.#coordinator.leader === null && this.fault !== null,
    });
    this.#appender = new Appender(options);
    this.#nearness = new Nearness({ ...options, appender: this.#appender, replica: this.replica });
    this.#coordinator = this.#createCoordinator();
    roster.onHeartbeat(({ ledgerAt }) => {
      if (ledgerAt !== null) this.ledgerTime.learn(ledgerAt);
    });
    this.#watch = this.#createWatch();
    this.#campaign = this.#createCampaign();
    this.snapshotter = new Snapshotter({
      ...options,
      replica: this.replica,
      isLeader: () => this.#coordinator.leader !== null,
      isFollowing: () => !this.#campaign.isDormant,
      isSettled: () => this.#isSettled(),
      settle: (run) => {
        if (this.#coordinator.leader === null) run();
        else this.#coordinator.leader.requestQueue.settle(run);
      },
      isVacant: () => this.#isVacant(),
    });
  }

  /** Starts asleep. The process follows the ledger once a leader names it, or there is no leader. */
  start(): void {
    this.#campaign.start();
    this.#coordinator.start();
    this.snapshotter.start();
  }

  /** Call when no leader answers the agent's requests. */
  nobodyLeads(): void {
    if (this.#campaign.isDormant) this.#dormancy.nobodyLeads();
  }

  /** Call when a request to the leader had no responders. A standby then probes at once, and only that probe can start a campaign. */
  doubtLeader(): void {
    if (this.isStandby && this.#watch.isLeaderAlive) this.#watch.look(true);
  }

  /**
   * Call when the leader has refused this agent for its encryption keys. It cannot hear the other candidates, and as the leader it would
   * refuse them. So it leaves the next election to them, but not for ever: anybody can send that refusal.
   */
  keyRefused(): void {
    this.#campaignsFrom = this.#options.clock.now() + KEY_REFUSED_MS;
  }

  /** Call when a leader has answered. */
  led(): void {
    if (this.#campaign.isDormant) this.#dormancy.ordered();
  }

  /** Applies leader directives: become a standby, or sleep. */
  obey(directives: DirectivesMessage, from: AgentId): void {
    const { id, hasJoined } = this.#options;
    const { term, leader } = this.replica.state;
    const isNamed = directives.standbys.includes(id);
    this.#watch.isNamed = isNamed;
    this.#watch.isFirst = isNamed && this.ranksFirst;
    const isFromLeader = directives.term === term && from === leader?.id;
    if (this.#campaign.isDormant && isNamed) this.#campaign.tell({ type: 'called' });
    else if (this.#campaign.isDormant) this.#dormancy.ordered();
    // Sleep only after joining: earlier directives could not have named us.
    else if (isFromLeader && !isNamed && !directives.hasRoom && hasJoined())
      this.#campaign.tell({ type: 'dismissed' });
  }

  /** Whether this process believes that it leads, and has not been cut off from the ledger for long. */
  get isLeading(): boolean {
    return this.#coordinator.isLeading;
  }

  /** Whether this process has caught up with the ledger and could lead. */
  get isStandby(): boolean {
    return this.#following.isCaughtUp && !this.#campaign.isDormant && this.replica.lockedBy === null;
  }

  /** Whether this process would be the first candidate if the leader failed now. */
  get ranksFirst(): boolean {
    return this.#candidacy.candidates()[0]?.id === this.#options.id;
  }

  /** Whether this process could lead, but would make requests wait until it has loaded the archive's directory. */
  get lacksDirectory(): boolean {
    return this.#directoryLoader.directory.missing.size > 0 && this.isStandby;
  }

  /** The ledger fault that prevents an election or keeps this leader from writing. Null if none, or if another process leads. */
  get fault(): string | null {
    if (this.#campaign.isDormant) return null;
    return this.#coordinator.leader !== null || this.#isVacant() ? this.#coordinator.fault : null;
  }

  /** The states of the two charts, for display. */
  get states(): { readonly election: string; readonly coordinator: string } {
    return { election: this.#campaign.state, coordinator: this.#coordinator.state };
  }

  get leader(): Leader | null {
    return this.#coordinator.leader;
  }

  /** Stops campaigning, and hands over if leading. Calls `done` once it no longer leads. */
  withdraw(done: () => void): void {
    this.#isWithdrawn = true;
    this.#coordinator.onceEmpty(done);
    this.#coordinator.resign('leave');
  }

  lameDuck(): void {
    this.#coordinator.resign('lameDuck');
  }

  close(): void {
    this.#watch.close();
    this.snapshotter.close();
    this.#directoryLoader.close();
    this.#campaign.messages.close();
    this.#leaderlessEndpoints?.close();
    this.#dormancy.end();
    this.#nearness.rest();
    this.#coordinator.close();
    this.#campaign.stop();
    this.replica.pause();
  }

  /** Whether the replica has caught up and holds only committed events. */
  #isSettled(): boolean {
    if (!this.isStandby || this.replica.isBroken || this.#coordinator.isClaiming) return false;
    return this.#coordinator.leader === null || this.#coordinator.leader.committer.isSettled;
  }

  #createFollowing(): Following {
    return new Following({
      ...this.#options,
      measure: (done) => this.#coordinator.measure(done),
      onMeasured: () => this.#watch.look(),
      onCaughtUp: () => {
        // Without a leader, no message tells the settings by which this process purges the ledger.
        this.#options.nodeSettings.follow(storedValuesOf(this.replica.state));
        this.#directoryLoader.update();
        this.#options.onStandby();
      },
      onApplied: (events) => {
        for (const event of events) this.#directoryLoader.directory.observe(event);
        this.#directoryLoader.update();
      },
      onGrown: () => this.snapshotter.grown(),
      onWritten: () => {
        this.#appender.looked(null);
        this.#options.onLiveEntry(this.replica.state);
      },
      onTermStarted: (term, isOwn) => this.#termStarted(term, isOwn),
      onProgress: () => this.#watch.entered(),
      onHandover: (reason) => this.#vacancy(causeOf(reason)),
    });
  }

  #createCoordinator(): Coordinator {
    return new Coordinator({
      ...this.#options,
      appender: this.#appender,
      nearness: this.#nearness,
      directoryLoader: this.#directoryLoader,
      replica: this.replica,
      ledgerTime: this.ledgerTime,
      onFull: () => this.snapshotter.urge(),
      onClaimWon: () => {
        this.#options.onLeading();
        this.#campaign.tell({ type: 'claim.won' });
      },
      onClaimLost: () => this.#campaign.tell({ type: 'claim.lost' }),
      onTermOver: (isSettled) => this.#termOver(isSettled),
    });
  }

  #createCampaign(): Campaign {
    return new Campaign({
      ...this.#options,
      candidacy: this.#candidacy,
      coordinator: this.#coordinator,
      watch: this.#watch,
      replica: this.replica,
      canLead: () => this.#couldLead(),
      onSleep: () => this.#sleep(),
      onWake: () => this.#wake(),
    });
  }

  #createWatch(): LeaderWatch {
    const { roster, incarnation } = this.#options;
    return new LeaderWatch({
      ...this.#options,
      serverOf: (id) => roster.serverOf(id),
      state: () => this.replica.state,
      lastEntryAt: () => this.replica.lastEntryAt,
      isWatching: () => this.#coordinator.leader === null && !this.#isWithdrawn && !this.#campaign.isDormant,
      isSelf: (other) => other === incarnation,
      onVacancy: (cause) => this.#vacancy(cause),
      onAlive: () => this.#campaign.leaderIsAlive(),
      onBehind: () => {
        // During a claim, nothing may be applied past the claimed sequence.
        if (this.#coordinator.isClaiming || this.#coordinator.leader !== null) return;
        this.replica.pause();
        this.replica.follow();
      },
    });
  }

  #sleep(): void {
    this.#dormancy.begin();
    this.#campaign.messages.close();
    this.replica.pause();
    this.#watch.pause();
    this.#leaderlessEndpoints?.close();
    this.#leaderlessEndpoints = null;
    this.#options.roster.rest();
    this.#appender.rest();
    this.#nearness.rest();
    this.#options.onStandby();
  }

  #wake(): void {
    this.#dormancy.wake();
    this.#campaign.messages.open();
    this.#options.roster.listen();
    this.#appender.wake();
    this.#nearness.wake();
    // Give the last known leader a full timeout.
    this.#watch.reset();
    this.#follow();
  }

  /** Starts following the ledger and watching the leader. */
  #follow(): void {
    const { roster, id } = this.#options;
    this.#following.begin();
    this.#watch.start();
    this.#leaderlessEndpoints = serveLeaderless({
      ...this.#options,
      replica: this.replica,
      // A replica that has not caught up cannot know whether there is a leader, or report the fleet's status.
      isVacant: () => this.isStandby && this.#isVacant(),
      fault: () => this.fault,
      isAlone: () => this.#coordinator.leader === null && roster.candidates().every((each) => each.id === id),
      term: () => this.#term,
      canCampaign: () => this.#couldLead(),
      stand: (by) => {
        this.#campaign.askedBy = by;
        this.#vacancy('trigger');
      },
    });
  }

  #isVacant(): boolean {
    if (this.#coordinator.leader !== null) return false;
    // The ledger may still name this process although it has lost its term.
    const isOwn = this.replica.state.leader?.incarnation === this.#options.incarnation;
    return isOwn || !this.#watch.isLeaderAlive;
  }

  #vacancy(cause: ElectionCause): void {
    this.#following.noteRemoval();
    this.#campaign.tell({ type: 'vacancy', cause, now: this.#options.clock.now() });
  }

  #couldLead(): boolean {
    if (
      this.#isWithdrawn ||
      this.#options.clock.now() < this.#campaignsFrom ||
      this.replica.isBroken ||
      !this.isStandby ||
      this.#appender.disconnectedMs() !== 0
    )
      return false;
    return this.#candidacy.mayCampaign(this.#watch.isLeaderAlive);
  }

  #termOver(isSettled: boolean): void {
    this.#watch.reset();
    // The process may not campaign until its replica has caught up again.
    if (!isSettled) this.#following.beginAgain();
    this.#campaign.tell({ type: 'term.over' });
    const { handover } = this.replica.state;
    if (!isSettled || handover === null || this.#isWithdrawn) return;
    this.#vacancy(causeOf(handover));
  }

  #termStarted(term: number, isOwn: boolean): void {
    this.#watch.reset();
    this.#term = Math.max(this.#term, term);
    this.#options.onTerm(term);
    if (!isOwn) this.#campaign.tell({ type: 'term.started' });
  }
}
