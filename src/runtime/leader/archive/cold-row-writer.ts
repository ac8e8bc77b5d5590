/**
 * Moves idle tasks out of the state, as rows of the archive. The mover decides when. Tasks that have gone to segments instead, because their
 * batch was too small for a block or the fleet did not make rows yet, are read back and converted once there are enough of them.
 */
import type { Coroutine } from '../../../coroutine.ts';
import { coolsEagerly, makesColdRows, SHORT_STAY_MS, stayMsOf } from '../../../domain/archive/mode.ts';
import { taskRecalledBy } from '../../../domain/archive/moved-tasks.ts';
import type { ColdRow } from '../../../domain/archive/rows.ts';
import { taskBytes } from '../../../domain/base/bytes.ts';
import { taskOf, type LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Task } from '../../../domain/base/state.ts';
import { CompressedTask } from '../../../domain/base/task-store.ts';
import { areAlike } from '../../../domain/checks/state-hash.ts';
import { mayBeColdRow } from '../../../domain/fleet/cold-obstacles.ts';
import { dueTimeOf, rowOfColdTask } from '../../../domain/fleet/cold-rows.ts';
import { idOf, type StoredTask } from '../../../domain/fleet/task-table.ts';
import { remindersKeyOf } from '../../../domain/tasks/reminders.ts';
import { streamBytesOf } from '../../../domain/values/segments.ts';
import { ColdReader } from '../../values/cold-reader.ts';
import type { ArchiveStore } from '../values/archive-store.ts';
import type { StreamKeeper, ValuesLeader } from '../values/stream-keeper.ts';
import { groupsOf, recordBlock } from './block-events.ts';
import { WAKING_LEAD_MS } from './cold-waker.ts';
import type { Leaving } from './row-source.ts';
import { readWhole } from './whole-runs.ts';

/** A recall writes the whole row to the ledger, and the next move rewrites it. Segments cost less for a larger task. */
const TASK_BYTES_MAX = 8_192;
/** Fewer rows would leave their block mostly empty. */
const BATCH_MIN = 64;
const CONVERSIONS_AT_ONCE = 512;

export class ColdRowWriter {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #archive: ArchiveStore;
  readonly #cold: ColdReader;
  /** The tasks that may be converted, with the ledger time from which they may, earliest first. Null until the fleet makes rows. */
  #waiting: Map<TaskId, number> | null = null;
  /** No row could be made of these, so they go to segments next. */
  readonly #unfit = new Set<TaskId>();

  constructor(leader: ValuesLeader, keeper: StreamKeeper, archive: ArchiveStore) {
    this.#leader = leader;
    this.#keeper = keeper;
    this.#archive = archive;
    this.#cold = new ColdReader(() => leader.state, keeper.segments);
  }

  /** The fewest tasks for which `move` is worth a call. */
  get batchMin(): number {
    return this.#isEager ? 1 : BATCH_MIN;
  }

  /** Ledger time at which `convert` has a batch, or null. */
  get nextAt(): number | null {
    if (!this.#isOn) return null;
    const waiting = (this.#waiting ??= this.#scan());
    if (waiting.size < (this.#isEager ? 1 : CONVERSIONS_AT_ONCE)) return null;
    const [first = null] = waiting.values();
    return first;
  }

  /** Whether the task may become a row now. */
  accepts(id: TaskId): boolean {
    return this.#isOn && !this.#unfit.delete(id) && this.#movable(id) !== undefined;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (this.#waiting === null) return;
    if (event.type === 'segments.written') for (const { id } of event.tasks) this.#note(id, 0);
    else if (this.#isEager) this.#note(taskRecalledBy(event) ?? taskOf(event), SHORT_STAY_MS);
  }

  /** Converts one batch, if one is due. Throws `Abandoned`. */
  *convert(): Coroutine<void> {
    const [waiting, now] = [this.#waiting, this.#leader.options.ledgerNow()];
    if (waiting === null || (this.nextAt ?? Infinity) > now) return;
    const ids: TaskId[] = [];
    for (const [id, from] of waiting) {
      if (from > now || ids.length === CONVERSIONS_AT_ONCE) break;
      ids.push(id);
    }
    for (const id of ids) waiting.delete(id);
    let isMoved = false;
    try {
      yield* this.move(ids);
      isMoved = true;
    } finally {
      for (const id of ids) {
        this.#unfit.delete(id);
        if (!isMoved) this.#note(id, 0);
      }
    }
  }

  /** Writes the rows first, and then records those that are still current. Throws `Abandoned`. */
  *move(ids: readonly TaskId[]): Coroutine<void> {
    const { state } = this.#leader;
    const tasks = [...new Set(ids)].flatMap((id) => this.#movable(id) ?? []);
    const before = tasks.map((task) => rowOfColdTask(state, task));
    const wholeTasks = yield* readWhole(this.#cold, tasks);
    const leaving = before.flatMap((stored, i): Leaving[] => {
      const whole = wholeTasks[i];
      const row = typeof whole === 'object' && whole !== tasks[i] ? rowOfColdTask(state, whole) : stored;
      if (typeof whole === 'object' && this.#archive.fits(row))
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

  get #isOn(): boolean {
    return makesColdRows(this.#leader.state, this.#leader.options.settings);
  }

  get #isEager(): boolean {
    return coolsEagerly(this.#leader.options.settings);
  }

  /** For reading only. */
  #movable(id: TaskId): Task | undefined {
    const { state, options } = this.#leader;
    const task = state.tasks.peek(id);
    if (task === undefined || !mayBeColdRow(state, task)) return undefined;
    const stayMs = this.#isEager ? SHORT_STAY_MS : stayMsOf(options.settings);
    if (dueTimeOf(state, task) <= options.ledgerNow() + WAKING_LEAD_MS + stayMs) return undefined;
    const reminderBytes = state.backlogs.get(remindersKeyOf(state, id))?.bytes ?? 0;
    return taskBytes(task) + streamBytesOf(task) + reminderBytes <= TASK_BYTES_MAX ? task : undefined;
  }

  /** The effects of the task's latest change follow its commit, and need the task. */
  #isCurrent(before: ColdRow): boolean {
    const { state, options, gate } = this.#leader;
    const task = this.#movable(before.id);
    if (task === undefined || task.changed > options.replica.committedSequence) return false;
    return !gate.isWanted(before) && areAlike(rowOfColdTask(state, task), before);
  }

  #note(id: TaskId | null, stayMs: number): void {
    const { tasks, at } = this.#leader.state;
    if (id === null) return;
    this.#waiting?.delete(id);
    if (tasks.head(id)?.status === 'suspended') this.#waiting?.set(id, at + stayMs);
  }

  #scan(): Map<TaskId, number> {
    const { tasks, at } = this.#leader.state;
    return new Map(tasks.heads((each) => this.#isConvertible(each)).map((stored) => [idOf(stored), at]));
  }

  #isConvertible(stored: StoredTask): boolean {
    return (
      stored.status === 'suspended' &&
      (stored instanceof CompressedTask || stored.cold !== undefined || this.#isEager)
    );
  }
}
