/**
 * The current reason why the ledger accepts no writes, whether detected here or reported by another process. A lasting fault is
 * logged once, and once more when it ends.
 */
import { ledgerFaultText } from '../../domain/health/ledger-fault-text.ts';
import type { Clock } from '../../ports.ts';
import type { Log } from '../messaging/log.ts';

/** Shorter faults, such as a reconnect or a quick broker election, are not logged. */
const LOG_AFTER_MS = 3_000;

export class LedgerFault {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #log: Log;
  #reason: string | null = null;
  #since = 0;
  #isTold = false;

  constructor({ clock, log }: { readonly clock: Pick<Clock, 'now'>; readonly log: Log }) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Null if no fault is known. */
  get reason(): string | null {
    return this.#reason;
  }

  /** Records a fault. May be called repeatedly for the same one. */
  found(reason: string): void {
    const now = this.#clock.now();
    if (this.#reason === null) this.#since = now;
    this.#reason = reason;
    if (this.#isTold || now - this.#since < LOG_AFTER_MS) return;
    this.#isTold = true;
    this.#log.warn({}, ledgerFaultText(reason));
  }

  over(): void {
    this.#reason = null;
    if (!this.#isTold) return;
    this.#isTold = false;
    this.#log.warn({ lastedMs: Math.round(this.#clock.now() - this.#since) }, 'the ledger can be used again');
  }
}
