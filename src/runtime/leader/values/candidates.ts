/** Which tasks should move to the value stream, and when. It follows from the state, so a new leader starts with one scan. */
import { logBytes } from '../../../domain/base/bytes.ts';
import { SMALL_RUN_BYTES } from '../../../domain/base/ended-tasks.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { currentAttempt, isEnded, type FleetState, type Task } from '../../../domain/base/state.ts';
import { textIn } from '../../../domain/base/stored-value.ts';
import { isHeavy } from '../../../domain/cold/departures.ts';
import { bytesMaxOf } from '../../../domain/retention/task-retention.ts';
import type { Settings } from '../../../domain/settings/settings.ts';
import { present } from '../../../lib/assert.ts';
import { removesTasks } from '../../../domain/archive/moved-tasks.ts';
import { IdleQueue } from './idle-queue.ts';

/** The idle tasks that may move. */
type Movable = Pick<IdleQueue, 'bytes' | 'first'>;

export interface Leaver {
  readonly id: TaskId;
  readonly isCooling: boolean;
}

/** What the objects of an idle task weigh beside its values, so that many tiny tasks move too. */
const IDLE_TASK_BYTES = 2_000;
/** Above this, the idle tasks that may move do so at once. */
const IDLE_BYTES_MAX = 33_554_432;
/** Shares of `keptBytesMax`. */
const IDLE_SHARE = 1 / 8;
const BACKLOG_SHARE = 1 / 4;
const PLENTIFUL_SHARE = 0.5;
const TIGHT_SHARE = 0.6;
/** While memory is tight, all thresholds are this much lower. */
const TIGHT_DIVISOR = 8;
/** The share of the byte limit of their queue up to which small ended runs and failed plain tasks stay in memory. */
const SMALL_RUNS_SHARE = 1 / 4;
const ACTIVE_BYTES = 2_097_152;
/** A smaller payload in a backlog is not worth a second way through the ledger. */
const PAYLOAD_BYTES_MIN = 512;

export class Candidates {
  readonly #state: FleetState;
  readonly #settings: Settings;
  readonly #suspended = new IdleQueue();
  readonly #ended = new IdleQueue();
  /** Failed plain tasks, oldest first. They move only when memory is short. */
  readonly #failed = new Set<TaskId>();
  /** The payload bytes of the tasks at the front of the backlog, which stay. */
  readonly #front = new Map<TaskId, number>();
  #frontBytes = 0;
  /** The tasks behind those (true), and tasks with much to move that may be active (false). */
  readonly #urgent = new Map<TaskId, boolean>();

  constructor(state: FleetState, settings: Settings) {
    this.#state = state;
    this.#settings = settings;
    const sinceOf = (task: Task): number => task.endedAt ?? currentAttempt(task)?.endedAt ?? task.submittedAt;
    const tasks = state.tasks.uncompressed();
    for (const task of tasks) this.#queued(task);
    for (const task of tasks) this.#noteFailure(task);
    const idle = tasks.filter(mayIdle).map((task) => ({ task, since: sinceOf(task) }));
    for (const { task, since } of idle.sort((a, b) => a.since - b.since)) this.look(task, since);
  }

  /** The saved values that an active task may keep in memory. */
  get activeBytes(): number {
    return Math.min(ACTIVE_BYTES, IDLE_SHARE * this.#settings.keptBytesMax) / this.#divisor;
  }

  get idleBytes(): number {
    return this.#suspended.bytes + this.#ended.bytes;
  }

  /** Whether something must move to save memory, and not only because it has been idle. */
  get isUrgent(): boolean {
    return (
      this.#urgent.size > 0 ||
      this.#mustMoveFailed ||
      this.#movable(this.#isPlentiful).bytes > this.#idleBytesMax
    );
  }

  /** Ledger time at which the longest idle task is to move, or null. */
  get nextAt(): number | null {
    return this.#dueAt(this.#movable(this.#isPlentiful));
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    const { type } = event;
    if (type === 'task.submitted') {
      const { payload, id } = event.task;
      if (3 * (textIn(payload)?.length ?? 0) >= PAYLOAD_BYTES_MIN) this.#queued(this.#state.tasks.get(id));
    } else if (type === 'task.assigned') this.#dequeued(event.id);
    else if (removesTasks(event)) {
      if (this.idleBytes + this.#failed.size > 0) for (const id of event.ids) this.#wake(id);
    } else if (type === 'archive.recalled' && event.row.kind !== 'key') {
      this.look(present(this.#state.tasks.get(event.row.id), 'a recalled task'), this.#state.at);
    } else if ('id' in event) {
      if (type === 'task.cancelled' || type === 'task.failed') this.#dequeued(event.id);
      const task = this.#state.tasks.get(event.id as TaskId);
      if (task !== undefined && mayIdle(task)) this.look(task, this.#state.at);
      else if (task !== undefined && (type === 'task.failed' || this.#failed.size > 0))
        this.#noteFailure(task);
    }
  }

  /** Call when the task may have changed. A task that is idle already keeps its place. */
  look(task: Task, since: number): void {
    const { spec, status, durable, cold } = task;
    if (isHeavy(task, this.activeBytes) && !this.#urgent.has(spec.id)) this.#urgent.set(spec.id, false);
    const isIdle = (status === 'suspended' || isEnded(task)) && (cold === undefined || logBytes(task) > 0);
    const queue = status === 'suspended' ? this.#suspended : this.#ended;
    if (isIdle && queue.has(spec.id)) return;
    this.#wake(spec.id);
    if (!isIdle || this.#mayStay(task)) return;
    const saved = durable === undefined ? 0 : durable.savedBytes - durable.movedBytes;
    queue.push({ id: spec.id, since, bytes: IDLE_TASK_BYTES + task.valueBytes + saved + logBytes(task) });
  }

  /** Removes and returns the tasks that are to move now. Under pressure it goes below the threshold, so that batches are full. */
  *take(now: number): Iterable<Leaver> {
    for (const [id, isCooling] of this.#urgent) {
      this.#urgent.delete(id);
      yield { id, isCooling };
    }
    for (const id of this.#mustMoveFailed ? this.#failed : []) {
      this.#failed.delete(id);
      yield { id, isCooling: true };
    }
    const isPlentiful = this.#isPlentiful;
    const goal = this.#movable(isPlentiful).bytes > this.#idleBytesMax ? 0.75 * this.#idleBytesMax : Infinity;
    for (;;) {
      const movable = this.#movable(isPlentiful);
      if (movable.first === null || (movable.bytes <= goal && (this.#dueAt(movable) ?? Infinity) > now))
        return;
      const { id } = movable.first;
      this.#wake(id);
      yield { id, isCooling: true };
    }
  }

  /** Call if a task that was taken has more to move. */
  giveBack({ id, isCooling }: Leaver): void {
    this.#urgent.set(id, isCooling || this.#urgent.get(id) === true);
  }

  /** A small ended run is compressed in memory, as long as ended runs are far from the size at which the oldest would be dropped. */
  #mayStay(task: Task): boolean {
    if (task.isSmallRun !== true || logBytes(task) > SMALL_RUN_BYTES) return false;
    return this.#state.bytes.runs <= SMALL_RUNS_SHARE * bytesMaxOf(this.#state, this.#settings, 'runs');
  }

  #noteFailure(task: Task): void {
    if (task.status === 'failed' && task.cold === undefined && !mayIdle(task)) this.#failed.add(task.spec.id);
    else this.#failed.delete(task.spec.id);
  }

  get #mustMoveFailed(): boolean {
    if (this.#failed.size === 0) return false;
    const { kept, failed } = this.#state.bytes;
    return (
      kept > PLENTIFUL_SHARE * this.#settings.keptBytesMax ||
      failed > SMALL_RUNS_SHARE * bytesMaxOf(this.#state, this.#settings, 'failed')
    );
  }

  /** Whether suspended tasks stay in memory, however long they have been idle. */
  get #isPlentiful(): boolean {
    const { keptBytesMax, warmBytesMax } = this.#settings;
    return (
      this.#state.bytes.kept <= PLENTIFUL_SHARE * keptBytesMax &&
      this.idleBytes <= Math.min(warmBytesMax, keptBytesMax)
    );
  }

  /** Ended runs move in any case: they never wake, and their bytes in memory limit how many are kept. */
  #movable(isPlentiful: boolean): Movable {
    if (isPlentiful) return this.#ended;
    const [ended, suspended] = [this.#ended.first, this.#suspended.first];
    const first = (ended?.since ?? Infinity) < (suspended?.since ?? Infinity) ? ended : suspended;
    return { bytes: this.idleBytes, first };
  }

  #dueAt({ bytes, first }: Movable): number | null {
    return first === null || bytes <= this.#settings.warmBytes
      ? null
      : first.since + this.#settings.coldAfterMs;
  }

  get #divisor(): number {
    return this.#state.bytes.kept > TIGHT_SHARE * this.#settings.keptBytesMax ? TIGHT_DIVISOR : 1;
  }

  get #idleBytesMax(): number {
    return Math.min(IDLE_BYTES_MAX, IDLE_SHARE * this.#settings.keptBytesMax) / this.#divisor;
  }

  #queued(task: Task | undefined): void {
    if (task === undefined || task.attempt > 0 || isEnded(task) || task.valueBytes < PAYLOAD_BYTES_MIN)
      return;
    if (this.#frontBytes > (BACKLOG_SHARE * this.#settings.keptBytesMax) / this.#divisor)
      this.#urgent.set(task.spec.id, true);
    else {
      this.#front.set(task.spec.id, task.valueBytes);
      this.#frontBytes += task.valueBytes;
    }
  }

  #dequeued(id: TaskId): void {
    if (this.#front.size + this.#urgent.size === 0) return;
    this.#frontBytes -= this.#front.get(id) ?? 0;
    this.#front.delete(id);
    if (this.#urgent.get(id) === true) this.#urgent.delete(id);
  }

  #wake(id: TaskId): void {
    this.#suspended.delete(id);
    this.#ended.delete(id);
    this.#failed.delete(id);
  }
}

/** A plain task does not move for being idle, unless it has logs. */
function mayIdle({ spec, durable, logs }: Task): boolean {
  return (durable ?? logs ?? spec.options?.name) !== undefined;
}
