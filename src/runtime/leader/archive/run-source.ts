/**
 * Chooses the ended runs that leave memory, oldest first. One that cannot be archived is set aside, and is dropped only when nothing else
 * can free the space. The lists are soft state, so a new leader examines the runs again.
 */
import { Abandoned, type Coroutine } from '../../../coroutine.ts';
import { isEager, SHORT_STAY_MS, stayMsOf } from '../../../domain/archive/mode.ts';
import { taskRecalledBy, tasksRemovedBy } from '../../../domain/archive/moved-tasks.ts';
import { obstacleToArchiving } from '../../../domain/archive/obstacles.ts';
import { bytesWithGate } from '../../../domain/base/bytes.ts';
import type { DecisionContext } from '../../../domain/base/decision.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { IdMap, IdSet } from '../../../domain/base/id-map.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Task } from '../../../domain/base/state.ts';
import { CompressedTask } from '../../../domain/base/task-store.ts';
import { tasksMovedBy } from '../../../domain/cold/cold-feature.ts';
import { rowOfRun } from '../../../domain/fleet/archived-runs.ts';
import { taskRow } from '../../../domain/fleet/task-rows.ts';
import { readable, type StoredTask } from '../../../domain/fleet/task-table.ts';
import { excessOfFleet, excessOfRuns, type Excess } from '../../../domain/retention/archive-limits.ts';
import { dropTasks } from '../../../domain/retention/decide-drops.ts';
import { noteLimitDrops } from '../../../domain/retention/reach.ts';
import { exceededLimitOf, keptIn, mustStay } from '../../../domain/retention/task-retention.ts';
import { oldestToDrop, slackBytesOf, YOUNG_MS } from '../../../domain/settings/retention.ts';
import { streamBytesOf } from '../../../domain/values/segments.ts';
import { nameRecordOf } from '../../../domain/workflows/names.ts';
import { present } from '../../../lib/assert.ts';
import { ColdReader } from '../../values/cold-reader.ts';
import type { LeaderValues } from '../values/leader-values.ts';
import type { ValuesLeader } from '../values/stream-keeper.ts';
import type { Leaving, RowSource } from './row-source.ts';
import { readWhole } from './whole-runs.ts';
import { withoutKeptNames } from '../../../domain/retention/kept-names.ts';

export interface ArchivingLeader extends ValuesLeader {
  readonly values: Pick<LeaderValues, 'keeper' | 'archive'>;
}

/** A run as it was when its row was begun. */
interface Chosen {
  readonly task: Task;
  readonly version: CompressedTask | string;
}

const BATCH_RUNS_MAX = 2_048;
const BATCH_BYTES = 4_194_304;
/** So that blocks fill, a batch takes this share of the runs in memory even if fewer must go. */
const BATCH_SHARE = 0.25;
/** The leader does other work after this many runs. */
const SLICE_RUNS = 256;
/** A larger run would not fit into a row, so it is not read. */
const RUN_BYTES_MAX = 65_536;

export class RunSource implements RowSource {
  readonly #leader: ArchivingLeader;
  readonly #cold: ColdReader;
  /** The runs that are in neither list below, oldest first. Null until memory has been short. */
  #queue: IdSet<TaskId> | null = null;
  /** Those that no row can stand for, and those that could not go when they were last examined. Both have the bytes of each. */
  readonly #unfit = new IdMap<TaskId, number>();
  readonly #deferred = new IdMap<TaskId, number>();
  /** The unfit runs that have continued as new ones. */
  readonly #continued = new IdSet<TaskId>();
  #asideBytes = 0;
  /** The most tasks for which a request has lacked space since the last batch. */
  #wanted = 0;

  constructor(leader: ArchivingLeader) {
    this.#leader = leader;
    this.#cold = new ColdReader(() => leader.state, leader.values.keeper.segments);
  }

  /** The space that the next batch is expected to make. New work may use it in advance, and so does not wait for the write. */
  get leaving(): Excess {
    const { state, options } = this.#leader;
    const { tasksMax, keptBytesMax } = options.settings;
    return {
      tasks: Math.min(this.#queued, BATCH_RUNS_MAX, Math.ceil(tasksMax / 2) + state.recalledRuns.size),
      bytes: Math.max(0, Math.min(state.bytes.runs - this.#asideBytes, slackBytesOf(keptBytesMax))),
    };
  }

  /** The runs that cannot be archived, or null while archiving may make more space than is `counted` on already. */
  droppable(counted: Excess): Iterable<TaskId> | null {
    const queuedBytes = this.#leader.state.bytes.runs - this.#asideBytes;
    const hasMore = this.#queued > counted.tasks || (this.#queued > 0 && queuedBytes > counted.bytes);
    return hasMore ? null : this.#unfitInTurn();
  }

  wantCapacity(tasks: number): void {
    this.#wanted = Math.max(this.#wanted, tasks);
  }

  observe(event: LedgerEvent): void {
    if (this.#queue === null) return;
    for (const id of tasksRemovedBy(event)) this.#forget(id);
    for (const id of this.#unfit.size === 0 ? [] : tasksMovedBy(event)) this.#measure(id);
    const id =
      event.type === 'task.completed' || event.type === 'task.cancelled' ? event.id : taskRecalledBy(event);
    if (id !== undefined && this.#leader.state.runs.has(id)) this.#queue.add(id);
  }

  isDue(): boolean {
    const { state, options } = this.#leader;
    if (state.runs.size === 0) return false;
    if (state.runs.size > this.#unfit.size && (isEager(options.settings) || this.#isFleetFull)) return true;
    return excessOfRuns(state, options.settings).isDue;
  }

  *take(): Coroutine<Leaving[]> {
    const { state, values } = this.#leader;
    const ids = this.#candidates();
    const goal = { ...this.#goal() };
    const leaving: Leaving[] = [];
    let batchBytes = 0;
    for (let next = 0; next < ids.length && batchBytes < BATCH_BYTES && (goal.tasks > 0 || goal.bytes > 0);) {
      if (next > 0) yield* values.keeper.pause(0);
      const chosen: Chosen[] = [];
      for (const id of ids.slice(next, next + SLICE_RUNS)) {
        next += 1;
        const run = this.#examine(id);
        if (run === null) continue;
        const bytes = bytesWithGate(state, run.task);
        chosen.push(run);
        batchBytes += bytes + streamBytesOf(run.task);
        goal.tasks -= 1;
        goal.bytes -= bytes;
        if (goal.tasks <= 0 && goal.bytes <= 0) break;
      }
      leaving.push(...(yield* this.#rowsOf(chosen)));
    }
    this.#wanted = 0;
    return leaving;
  }

  /**
   * Drops runs that cannot be archived, as far as those that are set aside exceed the limits of ended runs. Returns whether it has
   * dropped any.
   */
  *dropUnfit(): Coroutine<boolean> {
    const { state, options, values } = this.#leader;
    const [unfit, { settings }] = [this.#unfit, options];
    if (unfit.size === 0 || state.hold !== null) return false;
    const fleet = this.#leader.context();
    const ids = {
      size: unfit.size + this.#deferred.size,
      has: (id: TaskId): boolean => unfit.has(id),
      [Symbol.iterator]: (): Iterator<TaskId> => this.#unfitInTurn(),
    };
    const kept = {
      ...keptIn(state, settings, 'runs', (id) => mustStay(fleet, id)),
      ids,
      bytes: () => this.#asideBytes,
      ms: Infinity,
    };
    const dropped = oldestToDrop(kept, fleet.at);
    if (dropped.length === 0) return false;
    yield* values.keeper.commit((context) => {
      noteLimitDrops(context, dropped, exceededLimitOf(state, settings, 'runs'));
      dropTasks(context, withoutKeptNames(context, dropped));
    });
    return true;
  }

  /** In the order in which they are dropped. A run that has continued goes first, because its successor keeps its name. */
  *#unfitInTurn(): Generator<TaskId> {
    yield* this.#continued;
    for (const id of this.#unfit.keys()) if (!this.#continued.has(id)) yield id;
  }

  get #queued(): number {
    return this.#leader.state.runs.size - this.#unfit.size - this.#deferred.size;
  }

  get #fleetExcess(): Excess {
    const { tasks, bytes } = excessOfFleet(this.#leader.state, this.#leader.options.settings);
    return { tasks: tasks + this.#wanted, bytes };
  }

  get #isFleetFull(): boolean {
    const { tasks, bytes } = this.#fleetExcess;
    return tasks > 0 || bytes > 0;
  }

  /** How much the next batch is to free. */
  #goal(): Excess {
    const { state, options } = this.#leader;
    const [own, fleet] = [excessOfRuns(state, options.settings), this.#fleetExcess];
    const least = isEager(options.settings) ? Infinity : BATCH_SHARE * state.runs.size;
    return { tasks: Math.max(least, own.tasks, fleet.tasks), bytes: Math.max(own.bytes, fleet.bytes) };
  }

  /** The runs to examine for the next batch: some that were deferred, and then the oldest of the others. */
  #candidates(): TaskId[] {
    const context = this.#leader.context();
    const { state, settings, at } = context;
    const { tasks, sparesYoung } = excessOfRuns(state, settings);
    const isUrgent = this.#isFleetFull || isEager(settings);
    const youngMs = sparesYoung && tasks <= 0 && !isUrgent ? YOUNG_MS : 0;
    const stayMs = isUrgent ? SHORT_STAY_MS : stayMsOf(settings);
    const deferred: TaskId[] = [];
    for (const id of this.#deferred.keys())
      if (!mustStay(context, id) && deferred.push(id) === SLICE_RUNS) break;
    const ids = [...deferred];
    for (const id of (this.#queue ??= new IdSet(state.runs))) {
      const recalled = state.recalledRuns.get(id);
      const until =
        recalled === undefined ? (state.tasks.head(id)?.endedAt ?? 0) + youngMs : recalled.at + stayMs;
      // The later runs are younger still. Taking each as its time comes would make tiny blocks, so a few wait for the others.
      if (until > at && !isUrgent)
        return ids.length < Math.min(SLICE_RUNS, BATCH_SHARE * state.runs.size) ? deferred : ids;
      if (until <= at && !mustStay(context, id) && ids.push(id) === BATCH_RUNS_MAX) break;
    }
    return ids;
  }

  /** Null if the run is gone, or has been set aside. */
  #examine(id: TaskId): Chosen | null {
    const { state } = this.#leader;
    const stored = state.tasks.head(id);
    if (stored === undefined) return null;
    const task = readable(stored);
    const isTooLarge = bytesWithGate(state, task) + streamBytesOf(task) > RUN_BYTES_MAX;
    const obstacle = isTooLarge ? 'unfit' : obstacleToArchiving(state, task);
    if (obstacle === null)
      return { task, version: stored instanceof CompressedTask ? stored : textOf(stored) };
    this.#setAside(task, obstacle === 'unfit' ? this.#unfit : this.#deferred);
    return null;
  }

  *#rowsOf(chosen: readonly Chosen[]): Coroutine<Leaving[]> {
    const { state, values } = this.#leader;
    const wholes = yield* readWhole(
      this.#cold,
      chosen.map(({ task }) => task),
    );
    return chosen.flatMap((run, i) => {
      const whole = present(wholes[i], 'a run');
      if (!state.tasks.has(run.task.spec.id)) return [];
      // One damaged record must not hold up the other runs. Any other failure is of the whole stream.
      if (whole === 'unreadable' && values.keeper.damageFinding(0) === null) throw new Abandoned();
      const row = typeof whole === 'string' ? null : rowOfRun(state, whole);
      if (row !== null && values.archive.fits(row))
        return { row, isCurrent: (context) => isCurrent(context, run, row.named !== undefined) };
      this.#setAside(run.task, whole === 'unreadable' ? this.#deferred : this.#unfit);
      return [];
    });
  }

  /** Moves the run to the end of this list. */
  #setAside(task: Task, list: IdMap<TaskId, number>): void {
    const bytes = bytesWithGate(this.#leader.state, task);
    this.#forget(task.spec.id);
    list.set(task.spec.id, bytes);
    if (task.durable?.successor !== undefined) this.#continued.add(task.spec.id);
    this.#asideBytes += bytes;
  }

  /** A run shrinks when it goes cold. */
  #measure(id: TaskId): void {
    const { state } = this.#leader;
    const before = this.#unfit.get(id);
    if (before === undefined) return;
    const bytes = bytesWithGate(state, present(state.tasks.peek(id), 'task ', id));
    this.#unfit.set(id, bytes);
    this.#asideBytes += bytes - before;
  }

  #forget(id: TaskId): void {
    this.#asideBytes -= this.#unfit.get(id) ?? this.#deferred.get(id) ?? 0;
    for (const list of [this.#queue, this.#unfit, this.#continued, this.#deferred]) list?.delete(id);
  }
}

/** Not every change of an ended task has an event that names it, so the task itself is compared. A compressed one is immutable. */
function isCurrent(context: DecisionContext, { task, version }: Chosen, hadName: boolean): boolean {
  const { state } = context;
  const { id } = task.spec;
  const stored = state.tasks.head(id);
  if (stored === undefined || (stored !== version && textOf(stored) !== textOf(version))) return false;
  const hasName = nameRecordOf(state, task.spec)?.latest === id;
  return hasName === hadName && !mustStay(context, id) && obstacleToArchiving(state, task) === null;
}

function textOf(version: StoredTask | string): string {
  return typeof version === 'string' ? version : JSON.stringify(taskRow(readable(version)));
}
