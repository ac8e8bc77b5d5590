/**
 * Implements the `voting` region of the agent chart. The vote handler is called once per proposal, and the ballot is resent until
 * it is answered.
 */
import type { AgentEvent } from '../../../actors/agent.ts';
import { decisions, isOneOf } from '../../domain/base/statuses.ts';
import type { UncheckedJson } from '../../compat/types.ts';
import { firstCharacters } from '../../lib/cut-text.ts';
import { errorKinds } from '../../domain/base/errors.ts';
import type { Decision } from '../../domain/base/events.ts';
import { BallotReplySchema } from '../../wire/messages/answers.ts';
import { contentTypes, encode } from '../../wire/encoding/codec.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import type { BallotMessage } from '../../wire/messages/votes.ts';
import type { VoteRequest } from '../../wire/messages/work.ts';
import { answered } from '../messaging/answered.ts';
import { RESEND_MS } from '../messaging/inbox-call.ts';
import { taskErrorOf } from './attempts/task-error.ts';
import type { AgentDependencies } from '../messaging/dependencies.ts';
import { withLargePayload } from './payloads/large-values.ts';

/** The proposal that a voter judges. `data` comes from the proposer; for a task approval it is `{ type, target, payload }`. */
export type JudgedProposal = Readonly<Omit<VoteRequest, 'data' | 'largePayload'>> & {
  readonly data: UncheckedJson;
};

/** A decision with a reason. The first 1,024 characters of the reason are stored with the ballot. */
export interface ReasonedDecision {
  readonly decision: Decision;
  readonly reason?: string | undefined;
}

/** Decides the agent's vote on a proposal. If it throws, the agent abstains. */
export type VoteHandler = (
  proposal: JudgedProposal,
) => Decision | ReasonedDecision | Promise<Decision | ReasonedDecision>;

export interface BallotsOptions extends Pick<AgentDependencies, 'bus' | 'clock' | 'rejections' | 'log'> {
  readonly subject: string;
  /** Where large payloads are read. */
  readonly reportSubject: string;
  readonly vote: VoteHandler | null;
  readonly chart: { send(event: AgentEvent): void };
}

const REASON_LENGTH_MAX = 1_024;
/** Number of proposals whose ballots are remembered. */
const REMEMBERED_MAX = 10_000;
const validator = validatorFor(BallotReplySchema);
const headers = { 'Content-Type': contentTypes.json };

type Ballot = Omit<BallotMessage, 'proposal'>;

/** Validates the handler's result: plain JavaScript can return anything, and an invalid decision would never be counted. */
function ballotIn(given: Decision | ReasonedDecision | undefined): Ballot {
  const { decision, reason } = typeof given === 'object' ? given : { decision: given };
  if (!isOneOf(decisions, decision))
    throw new Error(`a vote must be approve, reject or abstain, not ${String(decision)}`);
  return typeof reason === 'string'
    ? { decision, reason: firstCharacters(reason, REASON_LENGTH_MAX) }
    : { decision };
}

export class Ballots {
  readonly #options: BallotsOptions;
  /** Our ballot by proposal id. */
  readonly #cast = new Map<string, Ballot>();
  /** Requests whose ballot has not been sent yet. They are kept here so that their data stays out of the chart's events. */
  readonly #requests = new Map<string, VoteRequest>();
  /** Cancels the request in flight, by proposal id. */
  readonly #sending = new Map<string, () => void>();
  /** Proposals whose ballot waits for the retry. */
  readonly #failed = new Set<string>();

  constructor(options: BallotsOptions) {
    this.#options = options;
  }

  /** A repeated request, such as one from a new leader, resends the ballot already cast. */
  ask(request: VoteRequest): void {
    if (this.#requests.has(request.id)) return;
    this.#requests.set(request.id, request);
    this.#options.chart.send({ type: 'vote.requested', proposal: request.id });
  }

  /** Resends pending ballots after a leader change: the previous leader will not answer them. */
  askAgain(): void {
    // Iterate over a copy, because `#send` adds the entry to the map again.
    for (const [proposal, forget] of [...this.#sending]) {
      forget();
      this.#sending.delete(proposal);
      this.#options.chart.send({ type: 'ballot.ready', proposal });
    }
  }

  /** The region's guards, actions and delays. */
  implementations() {
    const isAnswered = (): boolean => this.#sending.size === 0 && this.#failed.size === 0;
    return {
      guards: {
        isOnlyDeciding: () => isAnswered() && this.#requests.size > 0,
        hasNoOpenVote: () => isAnswered() && this.#requests.size === 0,
      },
      actions: {
        decide: ({ event }: { readonly event: AgentEvent }) => {
          if (event.type === 'vote.requested') this.#decide(event.proposal);
        },
        sendBallot: ({ event }: { readonly event: AgentEvent }) => {
          if (event.type === 'ballot.ready') this.#send(event.proposal);
        },
        resendBallots: () => {
          for (const proposal of [...this.#failed]) this.#send(proposal);
          // A repeated request may have delivered the ballots during the delay.
          if (isAnswered()) this.#options.chart.send({ type: 'ballot.answered' });
        },
      },
      delays: { ballotRetry: RESEND_MS / 2 },
    };
  }

  #decide(proposal: string): void {
    const request = this.#requests.get(proposal);
    if (this.#cast.has(proposal)) this.#options.chart.send({ type: 'ballot.ready', proposal });
    else if (request !== undefined) void this.#think(request);
  }

  async #think(request: VoteRequest): Promise<void> {
    const { vote, log, reportSubject: subject } = this.#options;
    let ballot: Ballot = { decision: 'abstain' };
    try {
      if (vote !== null)
        ballot = ballotIn(
          await vote(
            request.largePayload === undefined
              ? request
              : await withLargePayload({ ...this.#options, subject }, request),
          ),
        );
    } catch (error) {
      // Log a sanitised copy: inspecting the thrown value may itself throw.
      log.warn({ err: taskErrorOf(error), proposal: request.id }, 'the vote handler failed: abstaining');
    }
    this.#cast.set(request.id, ballot);
    this.#forgetOldest();
    this.#options.chart.send({ type: 'ballot.ready', proposal: request.id });
  }

  #send(proposal: string): void {
    this.#requests.delete(proposal);
    this.#failed.delete(proposal);
    const ballot = this.#cast.get(proposal);
    if (ballot === undefined || this.#sending.has(proposal)) return;
    const { bus, subject, rejections, log, chart } = this.#options;
    const message: BallotMessage = { proposal, ...ballot };
    const forget = bus.request(
      { subject, data: encode(message, 'json'), headers, timeoutMs: 4 * RESEND_MS },
      (outcome) => {
        this.#sending.delete(proposal);
        const heard = answered(outcome, { validator, subject, rejections });
        const isRefused = heard.kind === 'refused' && !errorKinds[heard.problem.code].isRetryable;
        if (isRefused) log.debug({ proposal, problem: heard.problem }, 'ballot refused');
        const isAnswered = heard.kind === 'answer' || isRefused;
        if (!isAnswered) this.#failed.add(proposal);
        chart.send({ type: isAnswered ? 'ballot.answered' : 'ballot.failed' });
      },
    );
    this.#sending.set(proposal, forget);
  }

  /** Forgets the oldest ballot that a leader has answered, if too many are remembered. */
  #forgetOldest(): void {
    if (this.#cast.size <= REMEMBERED_MAX) return;
    for (const proposal of this.#cast.keys()) {
      if (this.#requests.has(proposal) || this.#sending.has(proposal) || this.#failed.has(proposal)) continue;
      this.#cast.delete(proposal);
      return;
    }
  }
}
