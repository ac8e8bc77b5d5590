/** An agent's votes: its author's handler is asked once per proposal, the ballot is sent until answered. SPEC V7. */
import type { UncheckedJson } from '../../compat/types.ts';
import { firstCharacters } from '../../lib/cut-text.ts';
import { errorKinds } from '../../domain/model/errors.ts';
import type { Decision } from '../../domain/model/events.ts';
import { BallotReplySchema } from '../../wire/answers.ts';
import { contentTypes, encode } from '../../wire/codec.ts';
import { doorFor } from '../../wire/door.ts';
import type { BallotMessage, VoteRequest } from '../../wire/messages.ts';
import { answered } from '../messaging/answered.ts';
import { RESEND_MS } from '../messaging/inbox-call.ts';
import { taskErrorOf } from './task-error.ts';
import type { AgentSurroundings } from '../messaging/surroundings.ts';

/** What a voter is asked to judge. `data` is what the proposer gave: of a task's approval `{ type, target, payload }`. */
export type JudgedProposal = Readonly<Omit<VoteRequest, 'data'>> & { readonly data: UncheckedJson };

/** A decision with its reason, which is kept with the ballot: its first 1,024 characters. */
export interface ReasonedDecision {
  readonly decision: Decision;
  readonly reason?: string | undefined;
}

/** An agent's author's decision on a proposal. Throws: the agent abstains. */
export type VoteHandler = (
  proposal: JudgedProposal,
) => Decision | ReasonedDecision | Promise<Decision | ReasonedDecision>;

export interface BallotsOptions extends Pick<AgentSurroundings, 'clock' | 'bus' | 'rejections' | 'log'> {
  readonly subject: string;
  readonly vote: VoteHandler | null;
}

const REASON_LENGTH_MAX = 1_024;
/** Proposals that are remembered as voted on. */
const REMEMBERED_MAX = 10_000;
const door = doorFor(BallotReplySchema);
const headers = { 'Content-Type': contentTypes.json };

type Ballot = Omit<BallotMessage, 'proposal'>;

/** The compiler does not see what plain JavaScript returns, and what is no decision would never be counted. */
function ballotIn(given: Decision | ReasonedDecision | undefined): Ballot {
  const { decision, reason } = typeof given === 'object' ? given : { decision: given };
  if (decision !== 'approve' && decision !== 'reject' && decision !== 'abstain')
    throw new Error(`a vote must be approve, reject or abstain, not ${String(decision)}`);
  return typeof reason === 'string'
    ? { decision, reason: firstCharacters(reason, REASON_LENGTH_MAX) }
    : { decision };
}

export class Ballots {
  readonly #options: BallotsOptions;
  /** Proposal → our ballot, or null while the handler thinks. */
  readonly #cast = new Map<string, Ballot | null>();
  readonly #sending = new Map<string, { readonly ballot: Ballot; readonly forget: () => void }>();
  #isStopped = false;

  constructor(options: BallotsOptions) {
    this.#options = options;
  }

  /** Asked again by a new leader, the ballot that was cast is sent again. */
  ask(request: VoteRequest): void {
    const before = this.#cast.get(request.id);
    if (before === null) return;
    if (before !== undefined) {
      this.#send(request.id, before);
      return;
    }
    this.#remember(request.id, null);
    void this.#think(request);
  }

  /** A new leader is there: whoever was asked before will not answer. */
  askAnew(): void {
    // A copy: what is sent again stands in the map again.
    for (const [proposal, { ballot, forget }] of [...this.#sending]) {
      forget();
      this.#sending.delete(proposal);
      this.#send(proposal, ballot);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #think(request: VoteRequest): Promise<void> {
    const { vote, log } = this.#options;
    let ballot: Ballot = { decision: 'abstain' };
    try {
      if (vote !== null) ballot = ballotIn(await vote(request));
    } catch (error) {
      // What was thrown may throw when it is looked at.
      log.warn({ err: taskErrorOf(error), proposal: request.id }, 'the vote handler failed: abstaining');
    }
    this.#remember(request.id, ballot);
    this.#send(request.id, ballot);
  }

  #send(proposal: string, ballot: Ballot): void {
    if (this.#sending.has(proposal) || this.#isStopped) return;
    const { bus, clock, subject, rejections, log } = this.#options;
    const message: BallotMessage = { proposal, ...ballot };
    const forget = bus.request(
      { subject, data: encode(message, 'json'), headers, timeoutMs: 4 * RESEND_MS },
      (outcome) => {
        this.#sending.delete(proposal);
        const heard = answered(outcome, { door, subject, rejections });
        if (heard.kind === 'answer') return;
        if (heard.kind === 'refused' && !errorKinds[heard.problem.code].isRetryable) {
          log.debug({ proposal, problem: heard.problem }, 'ballot refused');
          return;
        }
        clock.setTimeout(() => {
          this.#send(proposal, ballot);
        }, RESEND_MS / 2);
      },
    );
    this.#sending.set(proposal, { ballot, forget });
  }

  #remember(proposal: string, ballot: Ballot | null): void {
    this.#cast.set(proposal, ballot);
    const [oldest] = this.#cast.keys();
    if (this.#cast.size > REMEMBERED_MAX && oldest !== undefined) this.#cast.delete(oldest);
  }
}
