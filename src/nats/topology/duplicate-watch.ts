/**
 * Notices a second stream on the ledger's subject. Both streams answer every append, and the other one stores it if it
 * has the same length. NATS has no header that restricts a message to one domain, so this is detected and reported.
 */
import type { Clock } from '../../ports.ts';
import { RECOVERY_GUIDE } from '../../wire/ledger-id.ts';
import type { NatsLog } from '../log.ts';

/** A leader tests the subject every five seconds by default. */
const forgetAfterMs = 12_000;

export class DuplicateWatch {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #log: NatsLog;
  readonly #description: string;
  #seenAt = -Infinity;
  #hasLoggedWrite = false;

  constructor(options: { readonly clock: Pick<Clock, 'now'>; readonly log: NatsLog }, stream: string) {
    this.#clock = options.clock;
    this.#log = options.log;
    const found = `a stream ${stream} in another JetStream domain captures the same subject`;
    this.#description = `the fleet has two ledgers: ${found}; ${RECOVERY_GUIDE}`;
  }

  /** Null unless a second stream has answered recently. */
  get fault(): string | null {
    return this.#clock.now() - this.#seenAt > forgetAfterMs ? null : this.#description;
  }

  /** Two streams answered one message. */
  found(): void {
    const isNew = this.fault === null;
    this.#seenAt = this.#clock.now();
    if (!isNew) return;
    this.#hasLoggedWrite = false;
    this.#log.error({}, this.#description);
  }

  /** The other stream stored one of our entries. */
  storedElsewhere(domain: string, sequence: number): void {
    this.found();
    if (this.#hasLoggedWrite) return;
    this.#hasLoggedWrite = true;
    this.#log.error(
      { domain, sequence },
      `entry ${sequence} was also written to the other ledger, whose own history ends at entry ${sequence - 1}`,
    );
  }
}
