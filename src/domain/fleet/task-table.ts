/** The table of tasks, as `Tasks` describes it. */
import { IdMap } from '../base/id-map.ts';
import type { TaskId } from '../base/ids.ts';
import type { Task } from '../base/state.ts';
import { CompressedTask, type Tasks } from '../base/task-store.ts';
import { CompanionIndex, mayBeCompanion } from './companion-index.ts';
import { TaskCompressor, decompressTask } from './compressed-tasks.ts';
import { noteAbsentTask } from '../base/cold-tasks.ts';

export type StoredTask = Task | CompressedTask;

/** Compressed tasks that `recent` decompresses at most. */
const RECENT_MAX = 5_000;
/**
 * The latest small runs stay objects, because their events are about to be published and their results to be read. Once there are
 * `max` of them, all but `kept` are compressed.
 */
const YOUNG_RUNS = { kept: 1_000, max: 1_200 };

export function idOf(stored: StoredTask): TaskId {
  return stored instanceof CompressedTask ? stored.id : stored.spec.id;
}

export function typeOf(stored: StoredTask): string {
  return stored instanceof CompressedTask ? stored.shape.type : stored.spec.type;
}

/** For reading only: a compressed task is returned as a copy. */
export function readable(stored: StoredTask): Task {
  return stored instanceof CompressedTask ? decompressTask(stored) : stored;
}

export class TaskTable implements Tasks<Task> {
  readonly #tasks = new IdMap<TaskId, StoredTask>();
  /** Cold tasks that may be ready for compression. */
  readonly #loose = new Set<TaskId>();
  /** Small runs that are not compressed, oldest first. */
  readonly #young: TaskId[] = [];
  readonly #compressor = new TaskCompressor();
  #compressed = 0;
  /** Runs that came back from the archive after a later task had been added. While there are any, scans sort what they find. */
  readonly #misplaced = new Set<TaskId>();
  #lastOrdinal = -1;
  /** A new leader asks for these many times in a row. Null after any change. */
  #uncompressed: Task[] | null = null;
  /** Null until it is first needed, which it never is in most processes. */
  #companions: CompanionIndex | null = null;

  constructor(tasks: Iterable<StoredTask> = []) {
    for (const task of tasks) this.set(idOf(task), task);
  }

  get size(): number {
    return this.#tasks.size;
  }

  get compressedSize(): number {
    return this.#compressed;
  }

  has(id: TaskId): boolean {
    if (this.#tasks.has(id)) return true;
    noteAbsentTask(id);
    return false;
  }

  isCompressed(id: TaskId): boolean {
    return this.#compressed > 0 && this.#tasks.get(id) instanceof CompressedTask;
  }

  get(id: TaskId): Task | undefined {
    const stored = this.#tasks.get(id);
    if (stored === undefined) noteAbsentTask(id);
    if (!(stored instanceof CompressedTask)) return stored;
    const task = decompressTask(stored);
    this.set(id, task);
    return task;
  }

  peek(id: TaskId): Task | undefined {
    const stored = this.#tasks.get(id);
    if (stored === undefined) noteAbsentTask(id);
    return stored && readable(stored);
  }

  head(id: TaskId): StoredTask | undefined {
    const stored = this.#tasks.get(id);
    if (stored === undefined) noteAbsentTask(id);
    return stored;
  }

  set(id: TaskId, task: StoredTask): void {
    if (this.isCompressed(id)) this.#compressed -= 1;
    if (this.#companions !== null && !this.#tasks.has(id)) this.#companions.add(task);
    if (task.ordinal >= this.#lastOrdinal) this.#lastOrdinal = task.ordinal;
    else if (!this.#tasks.has(id)) this.#misplaced.add(id);
    this.#tasks.set(id, task);
    this.#uncompressed = null;
    if (task instanceof CompressedTask) this.#compressed += 1;
    else this.mayCompress(task);
  }

  delete(id: TaskId): boolean {
    if (this.isCompressed(id)) this.#compressed -= 1;
    this.#uncompressed = null;
    const stored = this.#companions === null ? undefined : this.#tasks.get(id);
    if (stored !== undefined) this.#companions?.remove(stored);
    if (this.#misplaced.size > 0) this.#misplaced.delete(id);
    return this.#tasks.delete(id);
  }

  mayCompress(task: Task): void {
    if (task.cold !== undefined) this.#loose.add(task.spec.id);
    else if (task.isSmallRun === true) this.#young.push(task.spec.id);
  }

  compress(): void {
    if (this.#young.length >= YOUNG_RUNS.max)
      for (const id of this.#young.splice(0, this.#young.length - YOUNG_RUNS.kept)) this.#loose.add(id);
    if (this.#loose.size === 0) return;
    for (const id of this.#loose) {
      const stored = this.#tasks.get(id);
      const compressed =
        stored === undefined || stored instanceof CompressedTask ? null : this.#compressor.compress(stored);
      if (compressed !== null) this.set(id, compressed);
    }
    this.#loose.clear();
  }

  keys(): IterableIterator<TaskId> {
    return this.#misplaced.size === 0 ? this.#tasks.keys() : this.heads().map(idOf).values();
  }

  heads(test: (stored: StoredTask) => boolean = () => true): StoredTask[] {
    const found = this.#tasks.filter(test);
    return this.#misplaced.size === 0 ? found : found.sort((a, b) => a.ordinal - b.ordinal);
  }

  uncompressed(): Task[] {
    this.#uncompressed ??= this.heads((stored) => !(stored instanceof CompressedTask)) as Task[];
    return [...this.#uncompressed];
  }

  companionsOf(owner: TaskId): Task[] {
    if (this.#companions === null) {
      this.#companions = new CompanionIndex();
      for (const stored of this.heads(mayBeCompanion)) this.#companions.add(stored);
    }
    return this.#companions.of(owner).map((id) => readable(this.#tasks.get(id) as StoredTask));
  }

  *where(test: (compressed: CompressedTask) => boolean): IterableIterator<Task> {
    for (const stored of this.heads((each) => !(each instanceof CompressedTask) || test(each)))
      yield readable(stored);
  }

  recent(since: number): Iterable<Task> {
    const isRecent = ({ endedAt, submittedAt }: StoredTask): boolean => (endedAt ?? submittedAt) >= since;
    let excess = this.heads((each) => each instanceof CompressedTask && isRecent(each)).length - RECENT_MAX;
    return this.where((each) => isRecent(each) && --excess < 0);
  }

  values(): IterableIterator<Task> {
    return this.where(() => true);
  }

  *[Symbol.iterator](): IterableIterator<[TaskId, Task]> {
    for (const task of this.values()) yield [task.spec.id, task];
  }
}
