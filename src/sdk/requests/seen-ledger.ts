/** What a client has seen of the ledger in replies. By that it recognises a deposed leader, and a ledger that was restored from a backup. */
import type { SeenEntry, TermId } from '../../lib/term-starts.ts';
import type { Clock, Subscription } from '../../ports.ts';
import { termChangeIn, termText } from '../../wire/messages/term-change.ts';

/** A leader cannot prove a restore if it does not know where the seen term ended, so a lower term also counts once the highest has not been seen for this long. */
const TERM_REMEMBERED_MS = 30_000;

export class SeenLedger {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #listeners = new Set<() => void>();
  /** The highest term seen in a reply, and when it was last seen. */
  #term = 0;
  #termAt = 0;
  /** The latest term whose leader has named its start, and the highest sequence seen in it. */
  #named: TermId = { term: 0, startedAt: 0 };
  #sequence = 0;
  #header = termText(this.#named);
  #restores = 0;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** The term of the leader that has answered last, or 0. */
  get term(): number {
    return this.#term;
  }

  get latestEntry(): SeenEntry {
    return { term: this.#named.term, startedAt: this.#named.startedAt, sequence: this.#sequence };
  }

  /** The value of `SEEN_TERM_HEADER` for the next request. */
  get header(): string {
    return this.#header;
  }

  /** How often the ledger has turned out to lack something that this client had seen. Positions from before a change mean nothing. */
  get restores(): number {
    return this.#restores;
  }

  /** `listen` is called before the reply that has shown the restore is used. */
  onRestored(listen: () => void): Subscription {
    this.#listeners.add(listen);
    return { close: () => this.#listeners.delete(listen) };
  }

  /** Records the headers of a reply. Returns false if it is from a deposed leader. */
  admit(term: number, sequence: number, changeText: string | undefined): boolean {
    const now = this.#clock.now();
    const change = termChangeIn(changeText);
    // Of several concurrent requests, only the first reply is about the term that is still the latest here.
    const isNews = change?.from === this.#header;
    const isRestored = isNews && (change.lastEntry ?? Infinity) < this.#sequence;
    if (!isRestored && term < this.#term && now - this.#termAt < TERM_REMEMBERED_MS) return false;
    this.#term = term;
    this.#termAt = now;
    if (isNews) {
      this.#named = change.to;
      this.#header = termText(change.to);
      this.#sequence = 0;
    }
    if (term === this.#named.term) this.#sequence = Math.max(this.#sequence, sequence);
    if (isRestored) {
      this.#restores += 1;
      for (const listen of this.#listeners) listen();
    }
    return true;
  }
}
