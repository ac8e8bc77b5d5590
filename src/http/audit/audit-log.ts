/** Writes the lines of the audit log, and sums the refusals for a rate, of which a client can cause any number. */
import type { Clock, TimerHandle } from '../../ports.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import { AUDIT_SUM_MS, RATED_CLIENTS_MAX } from '../requests/limits.ts';

export interface AuditedCaller {
  /** The verified name, or null. For a task token, that of its minter. */
  readonly who: string | null;
  readonly via: 'proxy' | 'token' | 'task-token' | null;
  /** Of the connection's peer, which may be a proxy. */
  readonly address: string | null;
}

export interface AuditLine extends AuditedCaller {
  /** The route's `operationId`, or `mcp.` and the name of a tool. Null if there is no such route. */
  readonly action: string | null;
  readonly method?: string;
  readonly path?: string;
  readonly target?: object;
  readonly status?: number;
  /** Of each call of a batch. */
  readonly statuses?: readonly unknown[];
  /** `ok`, or the error's code. */
  readonly outcome: string;
  /** The number of requests that a sum stands for. */
  readonly count?: number;
}

interface AuditLogOptions {
  readonly sink: Pick<Log, 'info'>;
  /** Is told if the sink throws. */
  readonly log: Log;
  readonly clock: Clock;
}

export class AuditLog {
  readonly #options: AuditLogOptions;
  readonly #sums = new Map<string, AuditedCaller & { count: number }>();
  #timer: TimerHandle | null = null;

  constructor(options: AuditLogOptions) {
    this.#options = options;
  }

  /** Does not throw: the request has had its effect, and an error would invite the caller to repeat it. */
  write(line: AuditLine): void {
    try {
      this.#options.sink.info(line, 'audit');
    } catch (error) {
      this.#options.log.error({ err: error, line }, 'cannot write to the audit log');
    }
  }

  countRateRefusal(caller: AuditedCaller): void {
    if (this.#sums.size >= RATED_CLIENTS_MAX) this.flush();
    this.#sums.getOrInsertComputed(JSON.stringify(caller), () => ({ ...caller, count: 0 })).count += 1;
    this.#timer ??= this.#options.clock.setTimeout(() => this.flush(), AUDIT_SUM_MS);
  }

  /** Writes the sums now. */
  flush(): void {
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = null;
    for (const sum of this.#sums.values())
      this.write({ ...sum, action: null, status: 429, outcome: 'LIMIT_REACHED' });
    this.#sums.clear();
  }
}
