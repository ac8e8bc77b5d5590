/**
 * Runs the `coordinator` chart: reads what is missing, appends the term-start, creates the `Leader` when the slot is known
 * to hold it, and closes it when the term is over.
 */
import { createActor, type ActorRefFrom } from 'xstate';
import type { Claim, coordinatorMachine } from '../../../actors/coordinator.ts';
import type { electionMachine } from '../../../actors/election.ts';
import type { memberMachine } from '../../../actors/member.ts';
import type { Entry, HandoverReason, LedgerEvent } from '../../domain/model/events.ts';
import { FORMAT_BASE } from '../../domain/formats/format-numbers.ts';
import { supportedFormat } from '../../domain/formats/format.ts';
import { settingsWithin } from '../../domain/retention/ledger-size.ts';
import type { BoundsOutcome, Subscription } from '../../ports.ts';
import { encodeEntry } from '../../wire/entry.ts';
import { causeOf } from './leader-watch.ts';
import type { LedgerTime } from '../ledger/ledger-time.ts';
import { Leader } from '../leader/leader.ts';
import { openService } from '../leader/service.ts';
import { TruncationCheck } from '../ledger/truncation-check.ts';
import type { Replica } from '../ledger/replica.ts';
import type { Appender, WriteOutcome } from '../ledger/appender.ts';
import { nameOf } from '../messaging/chart-record.ts';
import type { LeaderParts } from '../leader/options.ts';

export interface Machines {
  readonly election: typeof electionMachine;
  readonly coordinator: typeof coordinatorMachine;
  readonly member: typeof memberMachine;
}

export interface CoordinatorParts extends LeaderParts {
  readonly machines: Machines;
  /** The ledger cannot be used until somebody changes something. */
  readonly onBroken: (error: Error) => void;
}

export interface CoordinatorOptions extends CoordinatorParts {
  readonly appender: Appender;
  readonly replica: Replica;
  readonly ledgerTime: LedgerTime;
  /** The ledger is nearly full. */
  readonly onFull: () => void;
  readonly onClaimWon: () => void;
  readonly onClaimLost: () => void;
  /** `isSettled`: everything that was applied is in the ledger. */
  readonly onTermOver: (isSettled: boolean) => void;
}

/** Slots that a claim reads itself; further behind than that, it is not caught up. */
const CATCH_UP_MAX = 1_000;
/** Without a connection to append on for this long, a leader says that it does not lead. */
const UNFIT_MS = 1_000;

export class Coordinator {
  readonly #options: CoordinatorOptions;
  readonly #appender: Appender;
  readonly #truncationCheck: TruncationCheck;
  readonly #actor: ActorRefFrom<typeof coordinatorMachine>;
  #leader: Leader | null = null;
  #isNeedless: () => boolean = () => false;
  #service: Subscription | null = null;
  /** Our latest claim. */
  #termStart: { readonly entry: Entry; readonly slot: number } | null = null;

  constructor(options: CoordinatorOptions) {
    this.#options = options;
    const { clock, settings } = options;
    this.#appender = options.appender;
    this.#truncationCheck = new TruncationCheck({
      ...options,
      patienceMs: settings.appendResignReplicatedMs,
    });
    this.#actor = createActor(this.#logic(), { clock });
    options.inspector.show('coordinator', this.#actor);
  }

  start(): void {
    this.#actor.start();
  }

  /** Whoever sits on it now; null: this process does not lead. */
  get leader(): Leader | null {
    return this.#leader;
  }

  /** State of the chart, for people. */
  get state(): string {
    return nameOf(this.#actor.getSnapshot().value);
  }

  /** Leads, and can prove it by appending; or nobody could, as while the servers that hold the copies elect. */
  get isLeading(): boolean {
    if (this.#leader?.phase !== 'leading') return false;
    return this.#appender.mayFailOver || this.#appender.disconnectedMs() < UNFIT_MS;
  }

  /** Why the ledger takes no entry from here, or cannot be followed; null: it does, as far as is known. */
  get trouble(): string | null {
    const { replica, ledger } = this.#options;
    // Who leads does not follow.
    if (this.#leader !== null) return this.#leader.trouble;
    return replica.shortage ?? this.#appender.trouble ?? ledger.trouble;
  }

  /** A term-start is under way: nothing may be applied past its slot. */
  get isClaiming(): boolean {
    return this.#actor.getSnapshot().matches('claiming');
  }

  /** `isNeedless` is asked once more before the term-start is appended. */
  claim(claim: Claim, isNeedless: () => boolean): void {
    this.#isNeedless = isNeedless;
    this.#actor.send({ type: 'claim', claim });
  }

  /** Hands over, if it leads: somebody wants it to, or the leader itself thinks that another should lead. */
  resign(reason: HandoverReason): void {
    this.#actor.send({ type: 'resign', reason });
  }

  /** Calls back when nobody sits on it any more. */
  onceEmpty(done: () => void): void {
    if (this.#leader === null) {
      done();
      return;
    }
    const subscription = this.#actor.subscribe((snapshot) => {
      if (!snapshot.matches('standby')) return;
      subscription.unsubscribe();
      done();
    });
  }

  /** Asks the stream's leader for its last sequence, again until it is told, and no snapshot speaks against it. */
  measure(done: (last: number) => void): void {
    const { clock, settings } = this.#options;
    const again = (): void => {
      clock.setTimeout(() => {
        this.measure(done);
      }, settings.probeIntervalMs);
    };
    this.#appender.withConnection((connection) => {
      this.#truncationCheck.look(connection, (isClear) => {
        if (!isClear) {
          again();
          return;
        }
        const { committedSequence } = this.#options.replica;
        connection.readBounds((bounds) => {
          this.#foundEnd(bounds, committedSequence);
          if (bounds.kind === 'bounds') done(bounds.last);
          else again();
        });
      });
    });
  }

  close(): void {
    this.#endTerm();
    this.#actor.stop();
    this.#appender.close();
  }

  #logic() {
    return this.#options.machines.coordinator.provide({
      actions: {
        catchUp: () => {
          this.#catchUp();
        },
        appendTermStart: (_, { claim }) => {
          if (claim !== null) this.#appendTermStart(claim);
        },
        claimLost: () => {
          this.#options.replica.follow();
          this.#options.onClaimLost();
        },
        beginTerm: () => {
          this.#beginTerm();
        },
        appendHandover: (_, { reason }) => {
          this.#leader?.handOver(reason, () => {
            this.#actor.send({ type: 'append.committed' });
          });
        },
        endTerm: () => {
          this.#endTerm();
        },
      },
    });
  }

  /** Rule 1: what the stream has and we have not, read from its leader. */
  #catchUp(): void {
    const { term } = this.#options.replica.state;
    const fail = (): void => {
      this.#actor.send({ type: 'catchUp.failed' });
    };
    this.#appender.withConnection((connection) => {
      const readOn = (last: number): void => {
        const { state } = this.#options.replica;
        if (state.term !== term || this.#options.replica.isBroken || this.#isNeedless()) fail();
        else if (state.sequence >= last) this.#actor.send({ type: 'caughtUp' });
        else {
          const next = state.sequence + 1;
          connection.readSlot(next, (slot) => {
            if (slot.kind === 'entry') {
              this.#options.replica.receive(next, slot.data);
              readOn(last);
            } else fail();
          });
        }
      };
      const { committedSequence } = this.#options.replica;
      connection.readBounds((bounds) => {
        const { state } = this.#options.replica;
        this.#foundEnd(bounds, committedSequence);
        if (bounds.kind === 'bounds' && bounds.last < committedSequence) fail();
        else if (bounds.kind === 'unavailable' || bounds.last - state.sequence > CATCH_UP_MAX) fail();
        else readOn(bounds.last);
      });
    });
  }

  #foundEnd(bounds: BoundsOutcome, committed: number): void {
    if (bounds.kind === 'bounds') this.#options.replica.foundEnd(bounds.last, committed);
    else if (bounds.isMissing === true) this.#options.replica.foundEnd(0, committed);
  }

  #appendTermStart(claim: Claim): void {
    const { clock, random, id, incarnation } = this.#options;
    const { state } = this.#options.replica;
    // What we learn about this slot must come from the appender, not from reading our own id in the ledger.
    this.#options.replica.pause();
    const slot = state.sequence + 1;
    const at = Math.max(state.at, this.#options.ledgerTime.now());
    const durationMs = Math.round(clock.now() - claim.since);
    const entry: Entry = {
      v: 1,
      genesis: state.genesis === '' ? random.id() : state.genesis,
      term: state.term + 1,
      leader: id,
      incarnation,
      at,
      previous: this.#options.replica.lastHash,
      events: [
        {
          type: 'term.started',
          // Word that the leader is gone may have come before its handover: the ledger knows better why.
          cause: state.handover === null ? claim.cause : causeOf(state.handover),
          candidates: claim.candidates,
          durationMs,
          ...(claim.by === null ? {} : { by: claim.by }),
          // A leader wrote an entry, or answered.
          vacancyMs:
            state.leader === null
              ? durationMs
              : Math.round(Math.min(at - state.at, clock.now() - claim.ledAt)),
        },
        ...this.#initialFormat(),
      ],
    };
    this.#termStart = { entry, slot };
    const data = encodeEntry(entry);
    this.#appender.write(data, slot, (outcome: WriteOutcome) => {
      if (outcome === 'committed') this.#options.replica.receive(slot, data);
      // Ours is in the ledger, and so may be what follows it: then that term is over already.
      const isOver = outcome === 'committed' && this.#options.replica.state.sequence !== slot;
      this.#actor.send({ type: `append.${isOver ? 'foreign' : outcome}` });
    });
  }

  /**
   * A new fleet starts in the newest format that its first leader allows. So does one that comes from format 1: it has no way back,
   * and the event stops a leftover process of release 0.1.0 before it misreads newer entries.
   */
  #initialFormat(): LedgerEvent[] {
    const { replica, settings } = this.#options;
    const format = supportedFormat(settings);
    const isFresh = replica.state.sequence === 0 || replica.state.format < FORMAT_BASE;
    return isFresh && format > FORMAT_BASE ? [{ type: 'format.raised', format }] : [];
  }

  #beginTerm(): void {
    const { replica, ledgerTime, id, incarnation, log } = this.#options;
    const { state } = replica;
    ledgerTime.take();
    const leader = new Leader({
      ...this.#options,
      settings: settingsWithin(this.#options.settings, this.#options.ledger.broker?.bytesMax),
      author: { term: state.term, id, incarnation, genesis: state.genesis },
      ledgerNow: () => ledgerTime.now(),
      onOver: (outcome) => {
        this.#actor.send({ type: `append.${outcome}` });
      },
      onResign: (reason) => {
        this.resign(reason);
      },
    });
    this.#leader = leader;
    this.#service = openService(leader);
    log.info({ term: state.term, fencingToken: state.fencingToken }, 'leading');
    this.#options.onClaimWon();
    if (this.#termStart !== null) leader.begin(this.#termStart.entry, this.#termStart.slot);
  }

  #endTerm(): void {
    const leader = this.#leader;
    if (leader === null) return;
    this.#leader = null;
    this.#service?.close();
    this.#service = null;
    const { isSettled } = leader.committer;
    leader.close();
    this.#options.log.info({ term: leader.options.author.term, isSettled }, 'leading no more');
    if (isSettled) this.#options.replica.follow();
    else this.#options.replica.restart();
    this.#options.onTermOver(isSettled);
  }
}
