/**
 * Listens to candidates in order to report that an election has started or failed. This is best effort and not from the ledger: a
 * message may be missed, and a candidate known to rank first claims without announcing itself.
 */
import type { AgentId } from '../../domain/base/ids.ts';
import type { Bus, Clock, Subscription, TimerHandle } from '../../ports.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import { ElectionMessageSchema } from '../../wire/messages/elections.ts';
import type { Subjects } from '../../wire/subjects.ts';
import { hear } from '../messaging/agent-subscription.ts';
import type { Rejections } from '../messaging/rejections.ts';

/** `term` is the term that the election would start. */
export type ElectionNews =
  | {
      readonly kind: 'election.started';
      readonly term: number;
      readonly agent: AgentId;
      readonly score: number;
    }
  | { readonly kind: 'election.failed'; readonly term: number };

export interface ElectionWatchOptions {
  readonly clock: Clock;
  readonly bus: Bus;
  readonly subjects: Subjects;
  readonly rejections: Rejections;
  /** The latest term known to this process. */
  readonly term: () => number;
  readonly onNews: (news: ElectionNews) => void;
}

/** An election has failed if no term-start follows within this time. */
const ELECTION_PATIENCE_MS = 10_000;
/** Maximum elections tracked at once. Further ones are ignored. */
const ELECTIONS_MAX = 16;

const validator = validatorFor(ElectionMessageSchema);

export class ElectionWatch {
  readonly #options: ElectionWatchOptions;
  readonly #subscription: Subscription;
  /** Announced terms that have not started, with their timers; null once reported as failed. */
  readonly #told = new Map<number, TimerHandle | null>();

  constructor(options: ElectionWatchOptions) {
    this.#options = options;
    this.#subscription = hear(options, 'election', validator, (message, from) => {
      // A candidacy names the current term, so the election is for the next one.
      if (message.kind === 'candidacy') this.#start(message.term + 1, from, message.score);
    });
  }

  close(): void {
    this.#subscription.close();
    for (const term of [...this.#told.keys()]) this.#forget(term);
  }

  #start(term: number, agent: AgentId, score: number): void {
    const { clock, onNews } = this.#options;
    this.#forgetBegun();
    if (term <= this.#options.term() || this.#told.has(term) || this.#told.size >= ELECTIONS_MAX) return;
    const timer = clock.setTimeout(() => this.#giveUp(term), ELECTION_PATIENCE_MS);
    this.#told.set(term, timer);
    onNews({ kind: 'election.started', term, agent, score });
  }

  #giveUp(term: number): void {
    this.#told.set(term, null);
    this.#forgetBegun();
    if (this.#told.has(term)) this.#options.onNews({ kind: 'election.failed', term });
  }

  #forgetBegun(): void {
    for (const term of [...this.#told.keys()]) if (term <= this.#options.term()) this.#forget(term);
  }

  #forget(term: number): void {
    const timer = this.#told.get(term) ?? null;
    if (timer !== null) this.#options.clock.clearTimeout(timer);
    this.#told.delete(term);
  }
}
