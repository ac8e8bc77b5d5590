/** Counts rejected inbound messages, and logs at most one per second. */
import type { Problem } from '../../domain/base/errors.ts';
import type { Clock, Incoming } from '../../ports.ts';
import type { Log } from './log.ts';
import type { MessageValidator } from '../../wire/validation/validator.ts';

const LOG_INTERVAL_MS = 1_000;

export class Rejections {
  readonly #clock: Clock;
  readonly #log: Log;
  #lastLoggedAt = -Infinity;
  #total = 0;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  get total(): number {
    return this.#total;
  }

  /** Validates and returns the message's body. Counts an invalid message and returns null. */
  admit<T>(
    validator: MessageValidator<T>,
    { subject, data, headers }: Pick<Incoming, 'subject' | 'data' | 'headers'>,
  ): T | null {
    const admitted = validator.admit(data, headers);
    if (admitted.kind === 'ok') return admitted.value;
    this.count(subject, admitted.problem);
    return null;
  }

  count(subject: string, problem: Problem | null): void {
    this.#total += 1;
    const now = this.#clock.now();
    if (now - this.#lastLoggedAt < LOG_INTERVAL_MS) return;
    this.#lastLoggedAt = now;
    this.#log.warn({ subject, problem, total: this.#total }, 'message refused');
  }
}
