/**
 * The handlers that an agent runs: one per attempt, each with an AbortSignal. What they return or throw becomes a
 * report. An attempt that is running, or has ended here, is not started again.
 */
import type { Clock, TimerHandle } from '../../ports.ts';
import { shareOf } from '../../domain/model/share.ts';
import { ConclaveError } from '../../domain/model/errors.ts';
import { attemptKey } from '../../domain/model/state.ts';
import type { TaskId } from '../../domain/model/ids.ts';
import type { Report } from '../../domain/tasks/decide-tasks.ts';
import { LARGE_VALUE_HINT } from '../../domain/model/large-values.ts';
import type { Assignment } from '../../wire/messages.ts';
import { packed, storedBytes, unpacked } from '../../wire/packed.ts';
import { plain } from '../../wire/plain.ts';
import type { Log } from '../messaging/log.ts';
import { Timeout } from '../messaging/timeout.ts';
import { cutNote, listed, type Progress, type RunningBeat } from '../heartbeats/progress.ts';
import { RecentKeys } from './recent-keys.ts';
import type { RunningTask } from './running-task.ts';
import { taskErrorOf } from './task-error.ts';

export type { RunningTask };

export interface HandlerContext {
  /** Aborted when the task is cancelled, ran too long, or belongs to another agent now. */
  readonly signal: AbortSignal;
  /**
   * Reports how far the handler is: a share, 0–1, and perhaps a note of up to 255 characters. Shown with the task while
   * the handler runs, and not stored. Call it as often as you like.
   */
  readonly progress: (share: number, note?: string) => void;
}

export type Handler = (task: RunningTask, context: HandlerContext) => unknown;

/** Thrown by a handler: fail the task now, retries or not. */
export class DoNotRetry extends Error {
  override readonly name = 'DoNotRetry';
}

interface Running {
  readonly id: TaskId;
  readonly attempt: number;
  readonly assignment: Assignment;
  /** Made when the handler reads its signal, or is told to stop: it takes longer than all else of a short attempt. */
  abort: AbortController | null;
  progress: Progress | null;
  readonly startedAt: number;
  isStartSaid: boolean;
  /** Null: its handler has begun. */
  batch: Batch | null;
}

/** Attempts that were accepted together. */
interface Batch {
  /** How many of their handlers have not begun. */
  waiting: number;
  /** Begins them. */
  readonly timer: TimerHandle;
}

/** An attempt that runs for so long says that it started; an outcome says it, too. */
const START_SAID_MS = 250;
/** Between two looks through all that run. */
const SAY_PAUSE_MS = 10;
/** Attempts that ended here and are remembered: what was sent twice may come long after. */
const ENDED_KEPT = 10_000;

export interface AttemptsOptions {
  readonly handlers: Readonly<Record<string, Handler>>;
  readonly resultBytesMax: number;
  readonly report: (report: Report) => void;
  readonly onChanged: (running: number) => void;
  readonly onProgress: () => void;
  /** How long a handler waits at the most until it is recorded that it started; null: it need not be. */
  readonly recordMs: () => number | null;
  readonly clock: Clock;
  readonly log: Log;
}

export class Attempts {
  readonly #options: AttemptsOptions;
  readonly #running = new Map<string, Running>();
  readonly #ended = new RecentKeys(ENDED_KEPT);
  readonly #sayTimer: Timeout;
  #isStopped = false;
  #isHandingBack = false;

  constructor(options: AttemptsOptions) {
    this.#options = options;
    this.#sayTimer = new Timeout(options.clock);
  }

  get count(): number {
    return this.#running.size;
  }

  has(id: TaskId, attempt: number): boolean {
    return this.#running.has(keyOf(id, attempt));
  }

  /** As a heartbeat says it. */
  list(): RunningBeat[] {
    return listed(this.#running.values(), this.#options.clock.now());
  }

  start(assignments: readonly Assignment[]): void {
    const { clock, onChanged, report } = this.#options;
    const startedAt = clock.now();
    const recordMs = this.#options.recordMs();
    const accepted: Running[] = [];
    for (const assignment of assignments) {
      const id = assignment.id as TaskId;
      const { attempt } = assignment;
      const isStartSaid = recordMs !== null || assignment.isTimed === true;
      const key = keyOf(id, attempt);
      if (this.#running.has(key) || this.#ended.has(key)) continue;
      const running: Running = {
        id,
        attempt,
        assignment,
        abort: null,
        progress: null,
        startedAt,
        isStartSaid,
        batch: null,
      };
      this.#running.set(key, running);
      accepted.push(running);
      if (isStartSaid) report({ kind: 'started', id, attempt });
    }
    if (accepted.length === 0) return;
    onChanged(this.count);
    if (recordMs === null) this.#sayAfter(START_SAID_MS);
    // A handler may block this process, or end it: by then the leader has heard that the assignment is accepted (ADR 0023).
    const timer = clock.setTimeout(() => {
      for (const running of accepted) this.#begin(running);
    }, recordMs ?? 0);
    const batch = { waiting: accepted.length, timer };
    for (const running of accepted) running.batch = batch;
  }

  /** Gives it back unbegun. */
  turnAway({ id, attempt }: Assignment): void {
    const key = keyOf(id, attempt);
    if (!this.#running.has(key) && !this.#ended.has(key))
      this.#end({ kind: 'returned', id: id as TaskId, attempt });
  }

  abort(id: string, attempt: number, reason: string): void {
    const running = this.#running.get(keyOf(id, attempt));
    if (running !== undefined) stop(running, reason);
  }

  abortAll(reason: string): void {
    for (const running of this.#running.values()) stop(running, reason);
  }

  /** As `abortAll`; and what then fails counts for nothing. */
  handBack(reason: string): void {
    this.#isHandingBack = true;
    this.abortAll(reason);
  }

  /** Begins no more handlers. */
  stop(): void {
    this.#isStopped = true;
    this.#sayTimer.clear();
  }

  /** The ledger has it that this attempt started. */
  recorded(id: TaskId, attempt: number): void {
    const running = this.#running.get(keyOf(id, attempt));
    if (running !== undefined) this.#begin(running);
  }

  #begin(running: Running): void {
    const { batch } = running;
    if (batch === null) return;
    running.batch = null;
    batch.waiting -= 1;
    if (batch.waiting === 0) this.#options.clock.clearTimeout(batch.timer);
    if (!this.#isStopped) void this.#run(running);
  }

  #sayAfter(ms: number): void {
    if (!this.#sayTimer.isSet) this.#sayTimer.set(ms, () => this.#sayStarts());
  }

  #sayStarts(): void {
    const { clock, report } = this.#options;
    const now = clock.now();
    for (const running of this.#running.values()) {
      if (running.isStartSaid) continue;
      const agoMs = now - running.startedAt;
      if (agoMs < START_SAID_MS) {
        this.#sayAfter(Math.max(SAY_PAUSE_MS, START_SAID_MS - agoMs));
        return;
      }
      running.isStartSaid = true;
      report({ kind: 'started', id: running.id, attempt: running.attempt, agoMs });
    }
  }

  async #run(running: Running): Promise<void> {
    const { id, attempt } = running;
    let report: Report = { kind: 'returned', id, attempt };
    try {
      // Else it was told to stop before it began: a handler that waits for the signal's event would wait for ever.
      if (running.abort === null) report = this.#completed(running, await this.#handle(running));
    } catch (thrown) {
      if (!this.#isHandingBack) report = this.#failed(running, thrown, isFinal(thrown));
    }
    this.#end(report);
  }

  #end(report: Report): void {
    const key = keyOf(report.id, report.attempt);
    this.#running.delete(key);
    this.#ended.add(key);
    this.#options.report(report);
    this.#options.onChanged(this.count);
  }

  #handle(running: Running): unknown {
    const { id, attempt, assignment } = running;
    const { handlers } = this.#options;
    const handler = handlers[Object.hasOwn(handlers, assignment.type) ? assignment.type : '*'];
    if (handler === undefined) throw new DoNotRetry(`no handler for ${assignment.type}`);
    const {
      type,
      fencingToken,
      attemptToken = fencingToken,
      target,
      priority,
      traceparent = null,
    } = assignment;
    const payload = unpacked(assignment.payload);
    const task = { id, type, attempt, fencingToken, attemptToken, payload, target, priority, traceparent };
    const progressed = (share: number, note?: string): void => {
      this.#progressed(running, { share, note });
    };
    return handler(task, new Context(running, progressed) as Context & HandlerContext);
  }

  #progressed(running: Running, { share, note }: { readonly share: number; readonly note: unknown }): void {
    if (this.#running.get(keyOf(running.id, running.attempt)) !== running) return;
    const { clock, log, onProgress } = this.#options;
    const used = shareOf(share);
    if (used !== share)
      log.warn({ task: running.id, progress: share, used }, 'progress must be between 0 and 1');
    running.progress = {
      share: used,
      note: typeof note === 'string' ? cutNote(note) : null,
      at: clock.now(),
    };
    onProgress();
  }

  #failed({ id, attempt }: Running, thrown: unknown, isFinal: boolean): Report {
    const error = taskErrorOf(thrown);
    this.#options.log.debug({ task: id, attempt, err: error }, 'the handler failed');
    return { kind: 'failed', id, attempt, error, isFinal };
  }

  #completed(running: Running, result: unknown): Report {
    const { id, attempt } = running;
    try {
      return { kind: 'completed', id, attempt, result: storedResult(result, this.#options.resultBytesMax) };
    } catch (error) {
      // The handler has done its work: it would only do it again.
      return this.#failed(running, error, true);
    }
  }
}

/** Nearly all attempts are the first, and need no text of their own. */
function keyOf(id: string, attempt: number): string {
  return attempt === 1 ? id : attemptKey(id, attempt);
}

function storedResult(result: unknown, bytesMax: number): string {
  const stored = packed(plain(result ?? null, { field: 'result', bytesMax: 4 * bytesMax }));
  const bytes = storedBytes(stored);
  if (bytes <= bytesMax) return stored;
  throw new ConclaveError(
    'TOO_LARGE',
    `the result has ${bytes} bytes; at most ${bytesMax} are kept; ${LARGE_VALUE_HINT}`,
  );
}

/** No private field: that could not be read through a proxy of the context, or an heir. */
const signalOf = Symbol('signalOf');

/** What a handler is given beside its task. An object with a getter of its own takes four times as long to make. */
class Context {
  readonly progress: HandlerContext['progress'];
  readonly [signalOf]: () => AbortSignal;

  constructor(running: Running, progress: HandlerContext['progress']) {
    this[signalOf] = () => (running.abort ??= new AbortController()).signal;
    this.progress = progress;
    Object.defineProperty(this, 'signal', Context.#signal);
  }

  static readonly #signal = {
    get(this: Context): AbortSignal {
      return this[signalOf]();
    },
    // A copy has it, too.
    enumerable: true,
  };
}

function stop(running: Running, reason: string): void {
  (running.abort ??= new AbortController()).abort(new Error(reason));
}

/** Some of what can be thrown throws when it is looked at. */
function isFinal(thrown: unknown): boolean {
  try {
    return thrown instanceof DoNotRetry;
  } catch {
    return false;
  }
}
