/**
 * Tracks a process that is waiting to join its fleet. Logs the latest reason for the delay periodically, and gives up after
 * `joinTimeoutMs`. The caller sends the join requests and reports their outcomes here.
 */
import { problem, type Problem } from '../../../domain/base/errors.ts';
import { ledgerFaultText } from '../../../domain/health/ledger-fault-text.ts';
import type { RequestOutcome } from '../../../ports.ts';
import type { HeartbeatSource } from './heartbeat.ts';
import type { AgentDependencies } from '../../messaging/dependencies.ts';
import { Timeout } from '../../messaging/timeout.ts';

export interface JoinWaitOptions extends AgentDependencies, Pick<HeartbeatSource, 'profile' | 'standing'> {
  /** Null waits indefinitely. */
  readonly joinTimeoutMs: number | null;
  /** Called on timeout with the latest reason, which is retryable. */
  readonly onGivenUp: (why: Problem) => void;
}

/** The ways in which a request can end without a reply. */
export type Silence = Exclude<RequestOutcome['kind'], 'reply'>;

const FIRST_WARNING_MS = 5_000;
const WARNING_MS = 30_000;

export class JoinWait {
  readonly #options: JoinWaitOptions;
  readonly #startedAt: number;
  readonly #warning: Timeout;
  readonly #deadline: Timeout;
  #why: Problem = problem('NO_NATS', 'it is not connected to NATS');

  constructor(options: JoinWaitOptions) {
    this.#options = options;
    this.#warning = new Timeout(options.clock);
    this.#deadline = new Timeout(options.clock);
    const { clock, joinTimeoutMs } = options;
    this.#startedAt = clock.now();
    this.#warnAfter(FIRST_WARNING_MS);
    if (joinTimeoutMs === null) return;
    this.#deadline.set(joinTimeoutMs, () => {
      this.end();
      options.onGivenUp({
        ...this.#why,
        message: `could not join within ${joinTimeoutMs} ms: ${this.#why.message}`,
      });
    });
  }

  /** Records a join request that was refused temporarily or not answered. */
  postponed(by: Problem | Silence): void {
    this.#why = typeof by === 'string' ? this.#reasonOf(by) : by;
  }

  /** Call when the process has joined or stops waiting. */
  end(): void {
    this.#warning.clear();
    this.#deadline.clear();
  }

  #warnAfter(ms: number): void {
    const { clock, log, subjects } = this.#options;
    const { fleet } = subjects;
    this.#warning.set(ms, () => {
      const waitedMs = Math.round(clock.now() - this.#startedAt);
      log.warn({ fleet, waitedMs, code: this.#why.code, reason: this.#why.message }, 'waiting to join');
      this.#warnAfter(WARNING_MS);
    });
  }

  #reasonOf(silence: Silence): Problem {
    if (silence === 'offline') return problem('NO_NATS', 'the connection to NATS is down');
    const { subjects, profile, standing } = this.#options;
    const { fleet } = subjects;
    const cause = ledgerFaultText(standing().fault);
    if (cause !== null) return problem('NO_LEADER', `fleet ${fleet} has no leader: ${cause}`);
    const hope = profile().electable
      ? 'this agent is electable, but has not won an election yet'
      : 'this agent is not electable: start an electable one';
    // Any other subscriber to the join subjects suppresses the broker's no-responders reply, leaving only a timeout.
    return silence === 'noResponders'
      ? problem('NO_LEADER', `fleet ${fleet} has no leader; ${hope}`)
      : problem('TIMEOUT', `no leader of fleet ${fleet} answers; ${hope}`);
  }
}
