/**
 * Moves idle tasks out of the state, as rows of the archive. The mover decides when. Tasks that have gone to segments instead, because their
 * batch was too small for a block or the fleet did not make rows yet, are read back and converted once there are enough of them.
 */
import { attempt, type Coroutine } from '../../../coroutine.ts';
import { coolsEagerly, makesColdRows, SHORT_STAY_MS } from '../../../domain/archive/mode.ts';
import { taskRecalledBy } from '../../../domain/archive/moved-tasks.ts';
import type { ColdRow } from '../../../domain/archive/rows.ts';
import { logBytes, taskBytes } from '../../../domain/base/bytes.ts';
import { taskOf, type LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { currentAttempt, type Task } from '../../../domain/base/state.ts';
import { CompressedTask } from '../../../domain/base/task-store.ts';
import { areAlike } from '../../../domain/checks/state-hash.ts';
import { mayBeColdRow } from '../../../domain/fleet/cold-obstacles.ts';
import { dueTimeOf, rowOfColdTask } from '../../../domain/fleet/cold-rows.ts';
import { idOf, type StoredTask } from '../../../domain/fleet/task-table.ts';
import { remindersKeyOf } from '../../../domain/tasks/reminders.ts';
import { planDeparture, type Plan } from '../../../domain/cold/departures.ts';
import { keptLogsOf } from '../../../domain/values/cold-logs.ts';
import { isLog } from '../../../domain/values/logs.ts';
import { writePlans } from '../values/write-plans.ts';
import { streamBytesOf } from '../../../domain/values/segments.ts';
import { ColdReader } from '../../values/cold-reader.ts';
import type { ArchiveStore } from '../values/archive-store.ts';
import type { StreamKeeper, ValuesLeader } from '../values/stream-keeper.ts';
import { groupsOf, recordBlock } from './block-events.ts';
import { WAKING_LEAD_MS } from './cold-waker.ts';
import type { Leaving } from './row-source.ts';
import { readWhole } from './whole-runs.ts';
import { HOUR_MS, MINUTE_MS } from '../../../lib/duration.ts';
import { isListable } from '../../../domain/census/listings.ts';

/**
 * A recall writes the whole row to the ledger, and the next move rewrites it. Segments cost less for a larger task, unless it is rarely
 * woken. Its logs do not count.
 */
const TASK_BYTES_MAX = 8_192;
const LONG_IDLE = { ms: HOUR_MS, taskBytesMax: 28_672 };
/** Longer tails go to segments first. A call then writes little of a history, and a full stream can evict most of it. */
const TAILS_BYTES_MAX = 2_048;
/** Fewer rows would leave their block mostly empty. */
const BATCH_MIN = 64;
/** The tasks that one conversion examines and moves. The pause after it leaves the leader time for requests. */
const CONVERSIONS_AT_ONCE = 512;
const CONVERSION_PAUSE_MS = 50;
const CONVERSION_RETRY_MS = 5_000;

export class ColdRowWriter {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #archive: ArchiveStore;
  readonly #cold: ColdReader;
  /** The tasks that may be converted, with the ledger time from which they may, earliest first. */
  readonly #waiting = new Map<TaskId, number>();
  /** What the latest scan has found, and is yet to be examined. Scans repeat, since a task can become fit for a row without an event. */
  #scanned: StoredTask[] = [];
  /** Both are ledger times. */
  #scanAt = -Infinity;
  #pausedUntil = -Infinity;
  /** No row could be made of these, so they go to segments next. */
  readonly #unfit = new Set<TaskId>();
  readonly #isEager: boolean;

  constructor(leader: ValuesLeader, keeper: StreamKeeper, archive: ArchiveStore) {
    this.#isEager = coolsEagerly(leader.options.settings);
    this.#leader = leader;
    this.#keeper = keeper;
    this.#archive = archive;
    this.#cold = new ColdReader(() => leader.state, keeper.segments);
  }

  /** The fewest tasks for which `move` is worth a call. */
  get batchMin(): number {
    return this.#isEager ? 1 : BATCH_MIN;
  }

  /** Ledger time at which `convert` has work, or infinity. */
  get nextAt(): number {
    if (!this.#isOn) return Infinity;
    const examineAt = this.#scanned.length > 0 ? -Infinity : this.#scanAt;
    return Math.max(this.#pausedUntil, Math.min(examineAt, this.#batchAt));
  }

  /** Whether the task may become a row now. */
  accepts(id: TaskId): boolean {
    return this.#isOn && !this.#unfit.delete(id) && this.#movable(id) !== undefined;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'segments.written') for (const { id } of event.tasks) this.#note(id, 0);
    else if (this.#isEager) this.#note(taskRecalledBy(event) ?? taskOf(event), SHORT_STAY_MS);
  }

  /** Does the next part of the conversion, if that is due. Its failure holds up no other move. */
  *convert(): Coroutine<void> {
    const { ledgerNow } = this.#leader.options;
    const now = ledgerNow();
    if (this.nextAt > now) return;
    this.#examine(now);
    const due = this.#batchAt > now ? [] : this.#waiting.entries().take(CONVERSIONS_AT_ONCE).toArray();
    const taken = due.flatMap(([id, from]) => (from <= now ? id : []));
    for (const id of taken) this.#waiting.delete(id);
    const ids = taken.filter((id) => this.#movable(id) !== undefined);
    const failure = yield* attempt(this.move(ids));
    for (const id of ids) this.#unfit.delete(id);
    if (failure !== undefined) for (const id of ids) this.#note(id, 0);
    this.#pausedUntil = ledgerNow() + (failure === undefined ? CONVERSION_PAUSE_MS : CONVERSION_RETRY_MS);
  }

  /** Writes the rows of tasks that it has accepted, and then records those that are still current. Throws `Abandoned`. */
  *move(ids: readonly TaskId[]): Coroutine<void> {
    const { state } = this.#leader;
    const current = (some: readonly TaskId[]): Task[] =>
      some.flatMap((id) => state.tasks.peek(id) ?? []).filter(isListable);
    let tasks = current([...new Set(ids)]);
    if (tasks.some(hasLongTails)) {
      yield* writePlans(this.#keeper, this.#plansOfTails(tasks.filter(hasLongTails)));
      tasks = current(tasks.map(({ spec }) => spec.id)).filter((task) => !hasLongTails(task));
    }
    const before = tasks.map((task) => rowOfColdTask(state, task));
    const logs = tasks.map(keptLogsOf);
    const wholeTasks = yield* readWhole(this.#cold, tasks, (i) => logs[i]?.length === 0);
    const leaving = before.flatMap((stored, i): Leaving[] => {
      const whole = wholeTasks[i];
      const row =
        typeof whole === 'object' && whole !== tasks[i] ? rowOfColdTask(state, whole, logs[i]) : stored;
      // The errors of old attempts show only in the whole task.
      if (typeof whole === 'object' && isListable(whole) && this.#archive.fits(row))
        return [{ row, isCurrent: () => this.#isCurrent(stored) }];
      this.#unfit.add(stored.id);
      return [];
    });
    if (leaving.length === 0) return;
    yield* this.#archive.write(groupsOf(leaving, this.#keeper.eventBytes), (_, blocks) => {
      for (const block of blocks) recordBlock(this.#leader, block);
    });
    // A parent that went to segments earlier may now follow its children.
    for (const { parent } of before) {
      const stored = parent === undefined ? undefined : state.tasks.head(parent);
      if (stored !== undefined && this.#isConvertible(stored)) this.#note(idOf(stored), 0);
    }
  }

  *#plansOfTails(tasks: readonly Task[]): Generator<[Task, Plan]> {
    const limits = { isCooling: false, movesTails: true, activeBytes: Infinity, namesBytes: 0 };
    for (const { spec } of tasks) {
      const { state } = this.#leader;
      const task = state.tasks.peek(spec.id);
      const plan = task && planDeparture(state, task, limits);
      if (task && plan) yield [task, plan];
    }
  }

  get #isOn(): boolean {
    return makesColdRows(this.#leader.state, this.#leader.options.settings);
  }

  /** For reading only. */
  #movable(id: TaskId): Task | undefined {
    const { state, options } = this.#leader;
    const task = state.tasks.peek(id);
    if (task === undefined || !mayBeColdRow(state, task)) return undefined;
    const restMs = this.#isEager ? WAKING_LEAD_MS + SHORT_STAY_MS : MINUTE_MS;
    if (dueTimeOf(state, task) <= options.ledgerNow() + restMs) return undefined;
    const reminderBytes = state.backlogs.get(remindersKeyOf(state, id))?.bytes ?? 0;
    const idleMs = options.ledgerNow() - (currentAttempt(task)?.endedAt ?? Infinity);
    const bytesMax = idleMs >= LONG_IDLE.ms ? LONG_IDLE.taskBytesMax : TASK_BYTES_MAX;
    const logs = task.segments?.filter(isLog) ?? [];
    // Damage is reported, and can be given up, only for a task in memory.
    if (logs.some(({ parts }) => parts.some((part) => this.#keeper.damage.has(part)))) return undefined;
    const bytes = taskBytes(task) - logBytes(task) + streamBytesOf(task) - streamBytesOf({ segments: logs });
    return bytes + reminderBytes <= bytesMax ? task : undefined;
  }

  /** The effects of the task's latest change follow its commit, and need the task. */
  #isCurrent(before: ColdRow): boolean {
    const { state, options, gate } = this.#leader;
    const task = this.#movable(before.id);
    if (task === undefined || task.changed > options.replica.committedSequence) return false;
    return !gate.isWanted(before) && areAlike(rowOfColdTask(state, task), before);
  }

  /** Ledger time from which the tasks in `#waiting` are a batch. */
  get #batchAt(): number {
    const [first = Infinity] = this.#waiting.values();
    return this.#isEager || this.#waiting.size >= CONVERSIONS_AT_ONCE ? first : Infinity;
  }

  #note(id: TaskId | null, stayMs: number): void {
    const { tasks, at } = this.#leader.state;
    if (id === null || !this.#isOn) return;
    this.#waiting.delete(id);
    if (tasks.head(id)?.status === 'suspended') this.#waiting.set(id, at + stayMs);
  }

  #examine(now: number): void {
    const { tasks } = this.#leader.state;
    if (this.#scanned.length === 0 && this.#scanAt <= now) {
      this.#scanned = tasks.heads((each) => this.#isConvertible(each)).reverse();
      this.#scanAt = now + LONG_IDLE.ms;
    }
    for (const stored of this.#scanned.splice(-CONVERSIONS_AT_ONCE).reverse()) {
      const current = tasks.head(idOf(stored));
      if (current !== undefined && this.#isConvertible(current) && this.#movable(idOf(current)) !== undefined)
        this.#note(idOf(current), 0);
    }
  }

  #isConvertible(stored: StoredTask): boolean {
    return (
      stored.status === 'suspended' &&
      (stored instanceof CompressedTask || stored.cold !== undefined || this.#isEager)
    );
  }
}

function hasLongTails(task: Task): boolean {
  return logBytes(task) > TAILS_BYTES_MAX;
}
