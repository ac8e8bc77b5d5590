/**
 * The part of an electable agent that may lead: it follows the ledger, watches the leader, stands for election and leads,
 * or sleeps while others stand by. It brings the parts together that do this, and decides what one's news means for the others.
 */
import type { ElectionCause } from '../../domain/model/events.ts';
import type { AgentId } from '../../domain/model/ids.ts';
import type { Subscription, Ports } from '../../ports.ts';
import type { OrdersMessage } from '../../wire/messages.ts';
import { Campaign } from './campaign.ts';
import { Candidacy, type CandidacyOptions } from './candidacy.ts';
import { Coordinator, type CoordinatorParts } from './coordinator.ts';
import { Dormancy } from './dormancy.ts';
import { Following } from '../ledger/following.ts';
import { Snapshotter } from '../ledger/snapshotter.ts';
import { causeOf, LeaderWatch } from './leader-watch.ts';
import type { LedgerTime } from '../ledger/ledger-time.ts';
import type { Leader } from '../leader/leader.ts';
import type { OrderWatch } from '../heartbeats/order-watch.ts';
import type { Replica } from '../ledger/replica.ts';
import { serveLeaderless } from './leaderless-endpoints.ts';
import { Appender } from '../ledger/appender.ts';

export interface ElectorOptions extends CoordinatorParts {
  readonly ports: Ports;
  readonly rank?: CandidacyOptions['rank'];
  readonly orderWatch: OrderWatch;
  /** A member, as far as this process knows. */
  readonly hasJoined: () => boolean;
  readonly onTerm: (term: number) => void;
  /** It could lead from now on, or could no more: others should know before they need it. */
  readonly onStandby: () => void;
  /** From now on others may ask whether it is there. */
  readonly onLeading: () => void;
}

export class Elector {
  readonly replica: Replica;
  readonly ledgerTime: LedgerTime;
  readonly snapshotter: Snapshotter;
  readonly #options: ElectorOptions;
  readonly #following: Following;
  readonly #appender: Appender;
  readonly #coordinator: Coordinator;
  readonly #campaign: Campaign;
  readonly #watch: LeaderWatch;
  readonly #candidacy: Candidacy;
  readonly #dormancy: Dormancy;
  #leaderlessEndpoints: Subscription | null = null;
  #isWithdrawn = false;
  /** The latest that was in the ledger; the replica may have to read it anew. */
  #term = 0;

  constructor(options: ElectorOptions) {
    this.#options = options;
    const { roster, orderWatch } = options;
    this.#following = this.#createFollowing();
    this.replica = this.#following.replica;
    this.ledgerTime = this.#following.ledgerTime;
    this.#candidacy = new Candidacy({
      ...options,
      state: () => this.replica.state,
      ledgerTime: this.ledgerTime,
      orders: () => orderWatch.last,
    });
    this.#dormancy = new Dormancy({
      ...options,
      orders: orderWatch,
      yieldsTo: (other) => this.#candidacy.yieldsTo(other),
      onDoubt: () => {
        this.#campaign.tell({ type: 'called' });
      },
      isInVain: () => this.#coordinator.leader === null && this.trouble !== null,
    });
    this.#appender = new Appender(options);
    this.#coordinator = this.#createCoordinator();
    roster.onBeat(({ ledgerAt }) => {
      if (ledgerAt !== null) this.ledgerTime.learn(ledgerAt);
    });
    this.#watch = this.#createWatch();
    this.#campaign = this.#createCampaign();
    this.snapshotter = new Snapshotter({
      ...options,
      replica: this.replica,
      isLeader: () => this.#coordinator.leader !== null,
      isFollowing: () => !this.#dormancy.isAsleep,
      isSettled: () => this.#isSettled(),
      settle: (run) => {
        if (this.#coordinator.leader === null) run();
        else this.#coordinator.leader.requestQueue.settle(run);
      },
      isVacant: () => this.#isVacant(),
    });
  }

  /** Asleep: it follows the ledger when a leader wants it to, or when nobody leads. */
  start(): void {
    this.#campaign.start();
    this.#coordinator.start();
    this.snapshotter.start();
  }

  /** Nobody answers for the fleet. */
  nobodyLeads(): void {
    this.#dormancy.nobodyLeads();
  }

  /** A leader answered: somebody leads. */
  led(): void {
    if (this.#dormancy.isAsleep) this.#dormancy.ordered();
  }

  /** What the leader orders: to stand by, or to let others. */
  obey(orders: OrdersMessage, from: AgentId): void {
    const { id, hasJoined } = this.#options;
    const { term, leader } = this.replica.state;
    const isNamed = orders.standbys.includes(id);
    this.#watch.isNamed = isNamed;
    if (this.#dormancy.isAsleep && isNamed) this.#campaign.tell({ type: 'called' });
    else if (this.#dormancy.isAsleep) this.#dormancy.ordered();
    // Only the leader that the ledger names can send somebody to sleep, and it may not know yet of who has just joined.
    else if (!isNamed && !orders.hasRoom && hasJoined() && orders.term === term && from === leader?.id)
      this.#campaign.tell({ type: 'dismissed' });
  }

  /** Leads, as far as it knows, and is not cut off from the ledger for long. */
  get isLeading(): boolean {
    return this.#coordinator.isLeading;
  }

  /** Follows the ledger, and could lead. */
  get isStandby(): boolean {
    return this.#following.isCaughtUp && !this.#dormancy.isAsleep;
  }

  /** Why nobody leads, or this process to no avail, if it is for the ledger; null: it is not, or somebody else leads. */
  get trouble(): string | null {
    if (this.#dormancy.isAsleep) return null;
    return this.#coordinator.leader !== null || this.#isVacant() ? this.#coordinator.trouble : null;
  }

  /** States of the two charts, for people. */
  get states(): { readonly election: string; readonly coordinator: string } {
    return { election: this.#campaign.state, coordinator: this.#coordinator.state };
  }

  get leader(): Leader | null {
    return this.#coordinator.leader;
  }

  /** Stands no more; hands over if it leads. `done` when it leads no longer. */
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
    this.#campaign.messages.close();
    this.#leaderlessEndpoints?.close();
    this.#dormancy.end();
    this.#coordinator.close();
    this.#campaign.stop();
    this.replica.pause();
  }

  /** What the replica holds is in the ledger, and it has caught up with it. */
  #isSettled(): boolean {
    if (!this.isStandby || this.replica.isBroken || this.#coordinator.isClaiming) return false;
    return this.#coordinator.leader === null || this.#coordinator.leader.committer.isSettled;
  }

  #createFollowing(): Following {
    return new Following({
      ...this.#options,
      measure: (done) => {
        this.#coordinator.measure(done);
      },
      onMeasured: () => {
        this.#watch.look();
      },
      onCaughtUp: this.#options.onStandby,
      onWritten: () => {
        this.#appender.looked(null);
      },
      onTermStarted: (term, isOwn) => {
        this.#termStarted(term, isOwn);
      },
      onProgress: () => {
        this.#watch.entered();
      },
      onHandover: (reason) => {
        this.#vacancy(causeOf(reason));
      },
    });
  }

  #createCoordinator(): Coordinator {
    return new Coordinator({
      ...this.#options,
      appender: this.#appender,
      replica: this.replica,
      ledgerTime: this.ledgerTime,
      onFull: () => {
        this.snapshotter.urge();
      },
      onClaimWon: () => {
        this.#options.onLeading();
        this.#campaign.tell({ type: 'claim.won' });
      },
      onClaimLost: () => {
        this.#campaign.tell({ type: 'claim.lost' });
      },
      onTermOver: (isSettled) => {
        this.#termOver(isSettled);
      },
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
      onSleep: () => {
        this.#sleep();
      },
      onWake: () => {
        this.#wake();
      },
    });
  }

  #createWatch(): LeaderWatch {
    const { roster, incarnation } = this.#options;
    return new LeaderWatch({
      ...this.#options,
      serverOf: (id) => roster.serverOf(id),
      state: () => this.replica.state,
      lastEntryAt: () => this.replica.lastEntryAt,
      isWatching: () => this.#coordinator.leader === null && !this.#isWithdrawn && !this.#dormancy.isAsleep,
      isSelf: (other) => other === incarnation,
      onVacancy: (cause) => {
        this.#vacancy(cause);
      },
      onAlive: () => {
        this.#campaign.leaderIsAlive();
      },
      onBehind: () => {
        // While a claim is under way nothing may be applied past its slot.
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
    this.#options.onStandby();
  }

  #wake(): void {
    this.#dormancy.wake();
    this.#campaign.messages.open();
    this.#options.roster.listen();
    this.#appender.wake();
    // Whoever led when it fell asleep gets a full timeout.
    this.#watch.reset();
    this.#follow();
  }

  /** Follows the ledger, and whoever leads. */
  #follow(): void {
    const { roster, id } = this.#options;
    this.#following.begin();
    this.#watch.start();
    this.#leaderlessEndpoints = serveLeaderless({
      ...this.#options,
      replica: this.replica,
      // Who has not read the ledger to its end knows of no leader, and of no fleet either.
      isVacant: () => this.isStandby && this.#isVacant(),
      trouble: () => this.trouble,
      isAlone: () => this.#coordinator.leader === null && roster.candidates().every((each) => each.id === id),
      term: () => this.#term,
      canStand: () => this.#couldLead(),
      stand: (by) => {
        this.#campaign.askedBy = by;
        this.#vacancy('trigger');
      },
    });
  }

  #isVacant(): boolean {
    if (this.#coordinator.leader !== null) return false;
    // It may be this process that the ledger names, and it has lost its term.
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
      this.replica.isBroken ||
      !this.isStandby ||
      this.#appender.disconnectedMs() !== 0
    )
      return false;
    return this.#candidacy.mayStand(this.#watch.isLeaderAlive);
  }

  #termOver(isSettled: boolean): void {
    this.#watch.reset();
    // Until its replica is where the stream is now, it may not stand.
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
