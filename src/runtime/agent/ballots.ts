/**
 * Implements the `voting` region of the agent chart. The vote handler is called once per proposal or seat, and the ballot is resent
 * until it is answered. Only a seat's error is not final. The maps and the chart's events identify a request by its `voteKey`.
 */
import type { AgentEvent } from '../../../actors/agent.ts';
import { errorKinds } from '../../domain/base/errors.ts';
import { BallotReplySchema } from '../../wire/messages/answers.ts';
import { contentTypes, encode } from '../../wire/encoding/codec.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import { voteKey, type AgentBallot } from '../../wire/messages/votes.ts';
import type { VoteRequest } from '../../wire/messages/work.ts';
import { answered } from '../messaging/answered.ts';
import { RESEND_MS } from '../messaging/inbox-call.ts';
import { taskErrorOf } from './attempts/task-error.ts';
import type { AgentDependencies } from '../messaging/dependencies.ts';
import { withLargePayload } from './payloads/large-values.ts';
import { ballotIn, errorBallot, judgedProposal, type PanelVoteHandler } from './vote-handler.ts';

export interface BallotsOptions extends Pick<AgentDependencies, 'bus' | 'clock' | 'rejections' | 'log'> {
  readonly subject: string;
  /** Where large payloads are read. */
  readonly reportSubject: string;
  readonly vote: PanelVoteHandler | null;
  readonly chart: { send(event: AgentEvent): void };
}

/** Number of proposals whose ballots are remembered. */
const REMEMBERED_MAX = 10_000;
const validator = validatorFor(BallotReplySchema);
const headers = { 'Content-Type': contentTypes.json };

export class Ballots {
  readonly #options: BallotsOptions;
  readonly #cast = new Map<string, AgentBallot>();
  /** The running calls of the vote handler. */
  readonly #calls = new Map<string, { readonly id: string; readonly controller: AbortController }>();
  /** Requests whose ballot has not been sent yet. They are kept here so that their data stays out of the chart's events. */
  readonly #requests = new Map<string, VoteRequest>();
  /** Cancels the request in flight. */
  readonly #sending = new Map<string, () => void>();
  /** Proposals whose ballot waits for the retry. */
  readonly #failed = new Set<string>();

  constructor(options: BallotsOptions) {
    this.#options = options;
  }

  /** A repeated request, such as one from a new leader, resends the ballot already cast. */
  ask(request: VoteRequest): void {
    const key = voteKey(request);
    if (this.#requests.has(key)) return;
    if (this.#cast.get(key)?.isError === true) {
      this.#cast.delete(key);
      this.#sending.get(key)?.();
      this.#sending.delete(key);
      this.#failed.delete(key);
      this.#options.chart.send({ type: 'ballot.answered' });
    }
    this.#requests.set(key, request);
    this.#options.chart.send({ type: 'vote.requested', proposal: key });
  }

  /** The proposals for which the vote handler is running. */
  get voting(): string[] {
    return [...new Set(Array.from(this.#calls.values(), ({ id }) => id))];
  }

  /** Aborts the handler's calls for these proposals, and ignores their outcomes. If a leader asks again, the handler is called again. */
  close(ids: readonly string[]): void {
    for (const [key, { id, controller }] of this.#calls) {
      if (!ids.includes(id)) continue;
      this.#calls.delete(key);
      this.#requests.delete(key);
      controller.abort();
      this.#options.chart.send({ type: 'vote.closed' });
    }
  }

  stop(): void {
    for (const { controller } of this.#calls.values()) controller.abort();
    this.#calls.clear();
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
    const [key, controller] = [voteKey(request), new AbortController()];
    const { signal } = controller;
    let ballot: AgentBallot = { proposal: request.id, decision: 'abstain' };
    this.#calls.set(key, { id: request.id, controller });
    try {
      if (vote !== null) {
        const whole =
          request.largePayload === undefined
            ? request
            : await withLargePayload({ ...this.#options, subject }, request);
        ballot = ballotIn(request, await vote(judgedProposal(whole, signal)));
      }
    } catch (error) {
      if (signal.aborted) return;
      // Use a sanitised copy: inspecting the thrown value may itself throw.
      const err = taskErrorOf(error);
      const effect = request.seat === undefined ? 'abstaining' : `seat ${request.seat} stays open`;
      log.warn({ err, proposal: request.id }, `the vote handler failed: ${effect}`);
      ballot = errorBallot(request, err.message);
    }
    if (signal.aborted) return;
    this.#calls.delete(key);
    this.#cast.set(key, ballot);
    this.#forgetOldest();
    this.#options.chart.send({ type: 'ballot.ready', proposal: key });
  }

  #send(proposal: string): void {
    this.#requests.delete(proposal);
    this.#failed.delete(proposal);
    const ballot = this.#cast.get(proposal);
    if (ballot === undefined || this.#sending.has(proposal)) return;
    const { bus, subject, rejections, log, chart } = this.#options;
    const forget = bus.request(
      { subject, data: encode(ballot, 'json'), headers, timeoutMs: 4 * RESEND_MS },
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
