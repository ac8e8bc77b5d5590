/**
 * Why the ledger takes nothing, as this process found or heard: kept for whoever asks, for as long as it lasts, and logged once
 * when it has lasted and once when it is over.
 */
import { ledgerTrouble } from '../../domain/health/health.ts';
import type { Clock } from '../../ports.ts';
import type { Log } from '../messaging/log.ts';

/** A connection that breaks, or a broker that chooses a leader in less, is worth no line in a log. */
const TOLD_AFTER_MS = 3_000;

export class LedgerTrouble {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #log: Log;
  #reason: string | null = null;
  #since = 0;
  #isTold = false;

  constructor({ clock, log }: { readonly clock: Pick<Clock, 'now'>; readonly log: Log }) {
    this.#clock = clock;
    this.#log = log;
  }

  /** In words; null: there is none, as far as is known. */
  get reason(): string | null {
    return this.#reason;
  }

  /** It was found, perhaps again. */
  found(reason: string): void {
    const now = this.#clock.now();
    if (this.#reason === null) this.#since = now;
    this.#reason = reason;
    if (this.#isTold || now - this.#since < TOLD_AFTER_MS) return;
    this.#isTold = true;
    this.#log.warn({}, ledgerTrouble(reason));
  }

  over(): void {
    this.#reason = null;
    if (!this.#isTold) return;
    this.#isTold = false;
    this.#log.warn({ lastedMs: Math.round(this.#clock.now() - this.#since) }, 'the ledger can be used again');
  }
}
