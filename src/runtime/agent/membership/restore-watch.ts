/**
 * Tracks the terms and entries that an agent has seen through its leaders, and notices when the ledger is restored from a backup that
 * lacks some of them. A restored ledger hands out terms and attempt numbers a second time, so the agent would take new work for late
 * or repeated messages, and drop it.
 *
 * In one ledger, terms only grow, each has one leader, and each begins after the last entry of the one before. Directives that break one of
 * these rules are only a hint, since a deposed leader also names a lower term. The proof is the reply to a join, which a leader sends only
 * after a new append has shown that it still leads.
 *
 * Those rules hold again once the restored ledger has grown beyond what the agent has seen. Then only the starts of its terms differ.
 */
import type { Clock } from '../../../ports.ts';
import { lacksEntry, lastEntryOf, type SeenEntry, type TermStart } from '../../../lib/term-starts.ts';

/** What a leader says about its term. */
export interface TermClaim {
  readonly term: number;
  readonly incarnation: string;
  /** The sequence of the term's first entry. */
  readonly fencingToken: number;
  /** The latest terms, up to its own. */
  readonly terms: readonly TermStart[];
}

export interface RestoreWatchOptions {
  readonly clock: Pick<Clock, 'now'>;
  /** Sends a join, whose reply comes to `confirmed`. */
  readonly askLeader: () => void;
  /** By then, the watch has forgotten what it had seen. */
  readonly onRestored: () => void;
}

interface SeenTerm {
  readonly term: number;
  /** Monotonic time at which it was first seen. */
  readonly since: number;
  /** The highest sequence that the leaders of lower terms are known to have committed. */
  earlierSequence: number;
  /** The same, including this term's leader. */
  sequence: number;
  /** Its leader's incarnation, once one has named itself. */
  leader: string | undefined;
}

/** Bounds the joins that directives can cause. */
const ASK_PAUSE_MS = 1_000;

export class RestoreWatch {
  readonly #options: RestoreWatchOptions;
  #seen = nothingSeen();
  #latestClaim: TermClaim | null = null;
  /** The latest entry seen in a term whose start is known. */
  #entry: SeenEntry | null = null;
  #askedAt = -Infinity;

  constructor(options: RestoreWatchOptions) {
    this.#options = options;
  }

  /** The highest term seen, or 0. */
  get term(): number {
    return this.#seen.term;
  }

  /** Call for a message that is known to come from the leader of `term`, which had committed `sequence` by then. */
  saw(term: number, sequence = 0): void {
    if (term > this.term) {
      const before = this.#seen.sequence;
      const leader = this.#latestClaim?.term === term ? this.#latestClaim.incarnation : undefined;
      const since = this.#options.clock.now();
      this.#seen = { term, since, earlierSequence: before, sequence: before, leader };
    }
    const seen = this.#seen;
    seen.sequence = Math.max(seen.sequence, sequence);
    if (term < seen.term) seen.earlierSequence = Math.max(seen.earlierSequence, sequence);
    this.#noteEntry();
  }

  /** Call with a leader's directives. They do not raise `term`. */
  claimed(claim: TermClaim): void {
    const now = this.#options.clock.now();
    if (!this.#isImpossible(claim, now) && this.#followsLatest(claim)) this.#note(claim);
    else if (now - this.#askedAt >= ASK_PAUSE_MS) {
      this.#askedAt = now;
      this.#options.askLeader();
    }
  }

  /** Call with the reply to a join that was sent at the monotonic time `askedAt`. */
  confirmed(claim: TermClaim, askedAt: number): void {
    const isRestored = this.#isImpossible(claim, askedAt);
    if (isRestored) this.forget();
    this.#note(claim);
    this.saw(claim.term, claim.fencingToken);
    if (isRestored) this.#options.onRestored();
  }

  /** Call after switching to another ledger, whose terms cannot be compared. */
  forget(): void {
    this.#seen = nothingSeen();
    this.#latestClaim = null;
    this.#entry = null;
  }

  #note(claim: TermClaim): void {
    this.#latestClaim = claim;
    if (claim.term === this.term) this.#seen.leader ??= claim.incarnation;
    this.#noteEntry();
  }

  #noteEntry(): void {
    const start = this.#latestClaim?.terms.at(-1);
    if (start?.term !== this.term) return;
    const sequence = Math.max(start.sequence, this.#seen.sequence);
    this.#entry = { term: start.term, startedAt: start.startedAt, sequence };
  }

  /** Directives name only two terms. An agent that has missed more needs the whole list, which the reply to a join has. */
  #followsLatest({ term, terms }: TermClaim): boolean {
    const latest = this.#latestClaim?.terms.at(-1);
    if (latest === undefined || this.#entry === null) return true;
    const last = lastEntryOf(terms, latest);
    return last === null ? term < latest.term : last > 0;
  }

  /** Whether the claim contradicts what was seen, given that its sender still led at the monotonic time `ledAt`. */
  #isImpossible({ term, incarnation, fencingToken, terms }: TermClaim, ledAt: number): boolean {
    if (this.#entry !== null && lacksEntry(terms, this.#entry)) return true;
    const seen = this.#seen;
    if (term < seen.term) return seen.since < ledAt;
    if (term > seen.term) return fencingToken <= seen.sequence;
    const isOtherLeader = incarnation !== (seen.leader ?? incarnation);
    return isOtherLeader || fencingToken <= seen.earlierSequence;
  }
}

function nothingSeen(): SeenTerm {
  return { term: 0, since: 0, earlierSequence: 0, sequence: 0, leader: undefined };
}
