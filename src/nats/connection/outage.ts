/** Logs an outage of a dependency once per kind of failure, and its end once, regardless of the number of retries. */
import type { Clock } from '../../ports.ts';
import type { NatsConnection } from './client.ts';
import { serverErrorOf } from './server-errors.ts';
import type { NatsLog } from '../log.ts';
import type { DialFailure, Redial } from './redial.ts';

export interface OutageOptions {
  readonly clock: Pick<Clock, 'now'>;
  readonly log: NatsLog;
  /** Log message, such as `the connection to NATS is lost`. */
  readonly lost: string;
  readonly back: string;
}

export class Outage {
  readonly #options: OutageOptions;
  #since: number | null = null;
  /** Failure kinds already logged. A new kind is logged too, for example when the server is back but rejects the password. */
  readonly #logged = new Set<DialFailure>();

  constructor(options: OutageOptions) {
    this.#options = options;
  }

  /** Duration of the current outage, or 0 if there is none. */
  get lastsMs(): number {
    return this.#since === null ? 0 : this.#options.clock.now() - this.#since;
  }

  begin(): void {
    this.#since ??= this.#options.clock.now();
  }

  explain(why: DialFailure, reason: string): void {
    if (this.#since === null || this.#logged.has(why)) return;
    this.#logged.add(why);
    const { log, lost } = this.#options;
    log.warn({ why }, `${lost}: ${reason}; reconnecting`);
  }

  /** `isTold`: log the recovery even if the outage itself was never logged. */
  end({ isTold = false } = {}): void {
    if (this.#since === null) return;
    const awayMs = Math.round(this.lastsMs);
    const shouldLog = isTold || this.#logged.size > 0;
    this.#since = null;
    this.#logged.clear();
    if (shouldLog) this.#options.log.warn({ awayMs }, this.#options.back);
  }
}

/** Logs each outage of a reconnecting connection, and reports dial results to `redial` if Conclave paces the reconnects. */
export function watchOutages(
  nc: NatsConnection,
  { clock, log, redial }: Pick<OutageOptions, 'clock' | 'log'> & { readonly redial: Redial | null },
): void {
  const outage = new Outage({
    clock,
    log,
    lost: 'the connection to NATS is lost',
    back: 'the connection to NATS is restored',
  });
  /** Result of the latest reconnect attempt, or null before the first. */
  let latest: 'silence' | 'refusal' | null = null;
  const watch = async (): Promise<void> => {
    for await (const status of nc.status()) {
      const { type } = status;
      const serverError = serverErrorOf(nc, status);
      if (type === 'disconnect') {
        outage.begin();
        latest = null;
      } else if (type === 'reconnecting') {
        if (latest === 'silence') outage.explain('away', `no server responds at ${nc.getServer()}`);
        latest = 'silence';
      } else if (serverError?.kind === 'login') {
        outage.explain('refused', `${nc.getServer()} refused the credentials; check them`);
        redial?.wasRefused();
        latest = 'refusal';
      } else if (serverError?.kind === 'farewell') {
        // This error can arrive before the disconnect event.
        outage.begin();
        outage.explain('unready', `${nc.getServer()} closed it: ${serverError.reason}`);
        latest = 'refusal';
      } else if (type === 'reconnect') {
        redial?.opened();
        outage.end({ isTold: true });
      }
    }
  };
  watch().catch((error: unknown) => log.error({ err: error }, 'failed to monitor connection outages'));
}
