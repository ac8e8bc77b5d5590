/**
 * One process's part in elections: when it stands, what it says to the others, and when it claims. Interprets the `election`
 * chart; what its steps mean is said there. How the process compares with its rivals is worked out in `candidacy.ts`.
 */
import { createActor, type ActorRefFrom } from 'xstate';
import type { ElectionEvent, electionMachine } from '../../../actors/election.ts';
import type { Candidate } from '../../domain/events.ts';
import type { Replica } from '../ledger/replica.ts';
import { nameOf } from '../messaging/chart-record.ts';
import type { Candidacy } from './candidacy.ts';
import type { Coordinator, CoordinatorParts } from './coordinator.ts';
import { ElectionMessages } from './election-messages.ts';
import type { LeaderWatch } from './leader-watch.ts';

/** How long a candidate that does not know every score waits for a better one to answer. */
const ANSWER_WINDOW_MS = 250;
/** How long it waits for a better one, which has answered, to take the lead. */
const CLAIM_WINDOW_MS = 1_000;

export interface CampaignOptions extends CoordinatorParts {
  readonly candidacy: Candidacy;
  readonly coordinator: Coordinator;
  readonly watch: LeaderWatch;
  readonly replica: Replica;
  /** It has caught up, can append, and may stand. */
  readonly canLead: () => boolean;
  readonly onSleep: () => void;
  readonly onWake: () => void;
}

export class Campaign {
  readonly #options: CampaignOptions;
  readonly #messages: ElectionMessages;
  readonly #actor: ActorRefFrom<typeof electionMachine>;
  /** Who asked for the election that is under way or next; null: nobody who is known. */
  askedBy: string | null = null;

  constructor(options: CampaignOptions) {
    this.#options = options;
    this.#messages = new ElectionMessages({
      ...options,
      onCandidacy: (from) => {
        this.#rivalStands(from);
      },
      onAnswer: (from) => {
        this.tell({ type: 'answer', from });
      },
      onVictory: (term) => {
        this.#rivalWon(term);
      },
    });
    this.#actor = createActor(this.#logic(), { clock: options.clock });
    options.inspector.show('election', this.#actor);
  }

  /** State of the chart, for people. */
  get state(): string {
    return nameOf(this.#actor.getSnapshot().value);
  }

  start(): void {
    this.#actor.start();
  }

  tell(event: ElectionEvent): void {
    if (event.type === 'term.started' || event.type === 'claim.won') this.askedBy = null;
    this.#actor.send(event);
  }

  /** Said with each entry and each probe, thousands of times a minute: only who stands has to know. */
  leaderIsAlive(): void {
    this.askedBy = null;
    if (this.#actor.getSnapshot().value !== 'follower') this.tell({ type: 'leader.alive' });
  }

  /** Hears the other candidates until `rest`. */
  listen(): void {
    this.#messages.open();
  }

  rest(): void {
    this.#messages.close();
  }

  stop(): void {
    this.#actor.stop();
  }

  #logic() {
    const { machines, candidacy, replica, coordinator, watch } = this.#options;
    const { canLead, onSleep: sleep, onWake: wake } = this.#options;
    return machines.election.provide({
      guards: { canLead, isKnownBest: () => candidacy.isKnownBest() },
      actions: {
        announceCandidacy: () => {
          this.#messages.announce(replica.state.term);
        },
        answer: ({ event }) => {
          if (event.type === 'candidacy') this.#messages.answer(event.from, replica.state.term);
        },
        claim: (_, { cause, since }) => {
          candidacy.backOff(cause);
          const { answeredAt: ledAt } = watch;
          const { askedBy: by } = this;
          coordinator.claim({ cause, since, ledAt, by, candidates: candidacy.candidates() });
        },
        announceVictory: () => {
          // Who has begun to hand over says nothing more.
          if (coordinator.leader?.phase === 'leading') this.#messages.claimVictory(replica.state);
        },
        sleep,
        wake,
      },
      delays: {
        candidacyDelay: () => candidacy.delayMs(),
        answerWindow: ANSWER_WINDOW_MS,
        claimWindow: CLAIM_WINDOW_MS,
      },
    });
  }

  #rivalStands(rival: Candidate): void {
    const { clock, candidacy, watch } = this.#options;
    // Whether the leader is gone is for each to find out; a candidacy is only a reason to look now.
    watch.look(true);
    const isBetter = candidacy.yieldsTo(rival);
    this.tell({ type: 'candidacy', from: rival.id, isBetter, now: clock.now() });
  }

  #rivalWon(term: number): void {
    const { replica, coordinator, watch } = this.#options;
    if (term <= replica.state.term) return;
    coordinator.leader?.verify();
    watch.expectTerm();
  }
}
