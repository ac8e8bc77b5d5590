/**
 * The loop of every background job that writes to the value stream. It runs one pass at a time, counts failed passes, and stops with the
 * term. Each job has its own instance, from `StreamKeeper.loop`, so a slow pass delays no other job.
 */
import { attempt, run, type Coroutine } from '../../../coroutine.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { doubledMs } from '../../../lib/backoff.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { LeaderOptions } from '../options.ts';
import type { Phase } from '../requests/request-queue.ts';

export interface LoopLeader {
  readonly options: LeaderOptions;
  readonly state: FleetState;
  readonly phase: Phase;
  guard(what: string, run: () => void): void;
}

export interface BackgroundJob<T> {
  /** For the log. */
  readonly name: string;
  /** Whether its delays are in ledger time. By default they are in monotonic time. */
  readonly usesLedgerTime?: boolean;
  /** Fails by throwing `Abandoned`. */
  pass(): Coroutine<T>;
  /** Schedules the next pass, if one is needed. */
  onPassed(result: T): void;
  /** By default, the next pass runs after `backoffMs`. */
  onFailed?(backoffMs: number): void;
}

const BACKOFF_BASE_MS = 250;
const BACKOFF_MS_MAX = 300_000;

export class BackgroundLoop {
  readonly #leader: LoopLeader;
  readonly #job: BackgroundJob<unknown>;
  /** Created on first use, because a job may be constructed before the leader has its options. */
  #timer: Timeout | null = null;
  #isBusy = false;
  #failures = 0;

  constructor(leader: LoopLeader, job: BackgroundJob<unknown>) {
    this.#leader = leader;
    this.#job = job;
  }

  /** False during a pass or a pause, and after the term. `schedule` and `pause` then do nothing. */
  get isFree(): boolean {
    return !this.#isBusy && this.#leader.phase !== 'over';
  }

  /** Whether it is free, and nothing is scheduled. */
  get isIdle(): boolean {
    return this.#timer?.isSet !== true && this.isFree;
  }

  /** Passes that have failed in a row. */
  get failures(): number {
    return this.#failures;
  }

  /** Runs a pass after `ms`, or calls `instead`. It replaces what was scheduled before. */
  schedule(ms: number, instead?: () => void): void {
    if (!this.isFree) return;
    const { clock } = this.#leader.options;
    this.#timer ??= new Timeout(this.#job.usesLedgerTime === true ? (clock.ledgerClock ?? clock) : clock);
    this.#timer.set(ms, () => {
      this.#isBusy = false;
      if (instead === undefined) this.#run();
      else instead();
    });
  }

  /** Like `schedule`, but no later call shortens or extends the delay. */
  pause(ms: number, instead?: () => void): void {
    this.schedule(ms, instead);
    this.#isBusy = true;
  }

  /** Runs a pass once the current callback has returned. */
  runSoon(): void {
    this.pause(0);
  }

  close(): void {
    this.#timer?.clear();
  }

  /** A stream that exists is tried at least as often as it is inspected. */
  get #backoffMs(): number {
    const { state, options } = this.#leader;
    const maxMs = state.valueStream === null ? BACKOFF_MS_MAX : options.settings.snapshotLookMs;
    return doubledMs({ doublings: this.#failures, baseMs: BACKOFF_BASE_MS, maxMs });
  }

  #run(): void {
    const job = this.#job;
    this.#isBusy = true;
    this.#leader.guard(job.name, () =>
      run(attempt(this.#pass()), (outcome) => {
        this.#isBusy = false;
        this.#failures = outcome.kind === 'passed' ? 0 : this.#failures + 1;
        if (outcome.kind === 'passed') job.onPassed(outcome.result);
        else if (job.onFailed === undefined) this.pause(this.#backoffMs);
        else job.onFailed(this.#backoffMs);
      }),
    );
  }

  *#pass(): Coroutine<{ readonly kind: 'passed'; readonly result: unknown }> {
    return { kind: 'passed', result: yield* this.#job.pass() };
  }
}
