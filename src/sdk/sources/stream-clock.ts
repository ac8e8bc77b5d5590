/**
 * Relates the times of a stream's messages to ledger time, and knows when the source last had all of them.
 *
 * The stream's server, the agent and the leader each have a clock, and an attempt may last for months. Each request to the other two
 * bounds an offset by its round trip. An offset moves only as far as those bounds demand, so a slow reply does not shift it.
 */
import type { UserStreamFacts } from '../../ports.ts';
import type { WorkflowAttempt } from '../../runtime/agent/workflows/workflow-attempt.ts';

/** A source that commits reads both clocks this often. */
const READING_MS = 10_000;
const LEADER_WAIT_MS = 2_000;

/** At this time on the agent's clock, the stream had no message after `last`. */
interface StreamEnd {
  readonly at: number;
  readonly last: number;
}

export class StreamClock {
  readonly #attempt: WorkflowAttempt;
  /** The agent's clock minus that of the stream. */
  #streamMs: number | null = null;
  /** The leader's clock minus that of the agent. */
  #leaderMs = 0;
  #streamReadAt = -Infinity;
  #leaderReadAt = -Infinity;
  /** The oldest that the source has not reached, and the latest. With only the latest, it might never reach the end of a busy stream. */
  #ends: StreamEnd[] = [];
  #caughtUpAt = 0;

  constructor(attempt: WorkflowAttempt) {
    this.#attempt = attempt;
  }

  /** Ledger time minus the stream's time. */
  get offsetMs(): number {
    return (this.#streamMs ?? 0) + this.#leaderMs;
  }

  get needsDescription(): boolean {
    return this.#attempt.now() - this.#streamReadAt >= READING_MS;
  }

  /** `askedAt` is the agent's time of the request. */
  described({ now, last, mirror }: UserStreamFacts, askedAt: number, scanned: number): void {
    this.#streamReadAt = this.#attempt.now();
    this.#streamMs = within(this.#streamMs ?? -Infinity, askedAt - now, this.#streamReadAt - now);
    this.#reach(scanned);
    if (mirror?.isBehind !== true) this.#ends = [...this.#ends.slice(0, 1), { at: askedAt, last }];
  }

  /** The agent's time before which the stream had no message after `scanned`. */
  completeUntil(scanned: number): number {
    this.#reach(scanned);
    return this.#caughtUpAt;
  }

  /** The agent's time at which the stream has stored this message. */
  timeOf({ time }: { readonly time: number }): number {
    return time + (this.#streamMs ?? 0);
  }

  ledgerTimeOf(agentTime: number): number {
    return agentTime + this.#leaderMs;
  }

  /** Call before a commit. */
  async followLeader(): Promise<void> {
    const attempt = this.#attempt;
    const askedAt = attempt.now();
    if (askedAt - this.#leaderReadAt < READING_MS) return;
    const { promise, resolve } = Promise.withResolvers<{ readonly at: number } | null>();
    const stopTimer = attempt.setTimer(LEADER_WAIT_MS, 'local', () => resolve(null));
    void attempt.fetchMessages(0).then(resolve);
    const reply = await promise;
    stopTimer();
    if (reply === null) return;
    this.#leaderReadAt = attempt.now();
    this.#leaderMs = Math.floor(within(this.#leaderMs, reply.at - this.#leaderReadAt, reply.at - askedAt));
  }

  #reach(scanned: number): void {
    for (const { at, last } of this.#ends) if (last <= scanned) this.#caughtUpAt = at;
    this.#ends = this.#ends.filter(({ last }) => last > scanned);
  }
}

function within(value: number, lowest: number, highest: number): number {
  return Math.min(Math.max(value, lowest), highest);
}
