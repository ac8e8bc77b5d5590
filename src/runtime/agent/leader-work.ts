/** Runs the application's `whileLeading` function while this process leads, one call at a time. */
import { backoffMs } from '../../lib/backoff.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { Clock, Random } from '../../ports.ts';
import type { Log } from '../messaging/log.ts';
import { Timeout } from '../messaging/timeout.ts';

export interface LeaderTerm {
  /** Aborted when this agent stops leading, loses its connection or starts to leave, and when the call throws. */
  readonly signal: AbortSignal;
  /**
   * Grows with every term, also across a restore, and needs 64 bits. To shut out former leaders, have your resource refuse any token below
   * the highest that it has seen.
   */
  readonly fencingToken: number;
  /** Number of the term. */
  readonly term: number;
}

export interface CurrentTerm extends Omit<LeaderTerm, 'signal'> {
  /** Calls `done` once a new append has proved that the term is still current, and never otherwise. */
  readonly confirm: (done: () => void) => void;
}

export interface LeaderWorkOptions {
  readonly run: (term: LeaderTerm) => unknown;
  readonly clock: Clock;
  readonly random: Pick<Random, 'next'>;
  readonly log: Log;
  readonly settings: Pick<Settings, 'probeIntervalMs' | 'leaderSilenceMs'>;
  /** The term that this process leads as a connected member, or null. It is also null while the fleet is held. */
  readonly leadership: () => CurrentTerm | null;
  readonly onReturned: () => void;
}

/** A stretch of leading without interruption. */
interface Tenure extends CurrentTerm {
  /** Consecutive calls that threw. */
  failures: number;
  /** Controls the latest call's signal. It outlives a call that returns, which may have left timers or listeners behind. */
  controller: AbortController | null;
}

const retryBackoff = { baseMs: 1_000, maxMs: 30_000 };
/** Warn about a call that is still running this long after its abort. */
const OVERDUE_MS = 5_000;

export class LeaderWork {
  readonly #options: LeaderWorkOptions;
  readonly #poll: Timeout;
  readonly #nextCall: Timeout;
  readonly #overdue: Timeout;
  #tenure: Tenure | null = null;
  #isRunning = false;
  #isClosed = false;
  #updatedAt = 0;

  constructor(options: LeaderWorkOptions) {
    this.#options = options;
    this.#poll = new Timeout(options.clock);
    this.#nextCall = new Timeout(options.clock);
    this.#overdue = new Timeout(options.clock);
  }

  /** Whether a call has started and not returned. */
  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Starts or aborts the call. Call when leadership changes. It also polls, because a lost ledger connection raises no event. */
  update(): void {
    if (this.#isClosed) return;
    const { clock, settings } = this.#options;
    // After a pause this long, another process has probably been elected, although no message has said so yet.
    if (clock.now() - this.#updatedAt > settings.leaderSilenceMs) this.#interrupt('this process was stalled');
    this.#updatedAt = clock.now();
    this.#poll.set(settings.probeIntervalMs, () => this.update());
    const leadership = this.#options.leadership();
    if (leadership?.term !== this.#tenure?.term) this.#interrupt('this agent stopped leading');
    if (leadership === null || this.#tenure !== null || this.#isRunning) return;
    this.#tenure = { ...leadership, failures: 0, controller: null };
    this.#callAfter(0, this.#tenure);
  }

  close(): void {
    this.#isClosed = true;
    this.#interrupt('this agent has ended');
    this.#poll.clear();
    this.#overdue.clear();
  }

  #interrupt(reason: string): void {
    const tenure = this.#tenure;
    if (tenure === null) return;
    this.#tenure = null;
    this.#nextCall.clear();
    if (this.#isRunning) {
      const message = 'whileLeading has not returned after its abort; it is not called again until it does';
      this.#overdue.set(OVERDUE_MS, () => this.#options.log.warn({ term: tenure.term }, message));
    }
    tenure.controller?.abort(new Error(reason));
  }

  /** Confirms the term first, so that a leader that was deposed without noticing does not start. */
  #callAfter(delayMs: number, tenure: Tenure): void {
    this.#nextCall.set(delayMs, () => {
      tenure.confirm(() => {
        // Deferred, so that application code does not run inside a commit.
        if (this.#tenure === tenure) this.#nextCall.set(0, () => this.#call(tenure));
      });
    });
  }

  #call(tenure: Tenure): void {
    this.update();
    if (this.#tenure !== tenure) return;
    const { run, clock, log } = this.#options;
    const { term, fencingToken } = tenure;
    tenure.controller = new AbortController();
    const { signal } = tenure.controller;
    const startedAt = clock.now();
    this.#isRunning = true;
    void new Promise((resolve) => resolve(run({ signal, fencingToken, term })))
      .catch((error: unknown) => {
        if (!signal.aborted) this.#retry(tenure, error, clock.now() - startedAt);
        else if (!isAbort(error, signal))
          log.error({ err: error, term }, 'whileLeading failed after its abort');
      })
      .finally(() => {
        this.#isRunning = false;
        this.#overdue.clear();
        if (this.#isClosed) return;
        this.#poll.set(0, () => this.update());
        this.#options.onReturned();
      });
  }

  #retry(tenure: Tenure, error: unknown, ranMs: number): void {
    const { random, log } = this.#options;
    tenure.failures = ranMs > retryBackoff.maxMs ? 1 : tenure.failures + 1;
    const retryMs = backoffMs({ ...retryBackoff, failures: tenure.failures, randomness: random.next() });
    log.error({ err: error, term: tenure.term, retryMs }, 'whileLeading failed; it will be called again');
    this.#callAfter(retryMs, tenure);
    tenure.controller?.abort(new Error('whileLeading failed', { cause: error }));
  }
}

/** `fetch` rejects with the signal's reason, and Node's own functions with an `AbortError`. */
function isAbort(error: unknown, signal: AbortSignal): boolean {
  return error === signal.reason || (error instanceof Error && error.name === 'AbortError');
}
