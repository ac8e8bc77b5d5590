/** The table of tasks, as `Tasks` describes it. */
import { IdMap } from '../base/id-map.ts';
import type { TaskId } from '../base/ids.ts';
import type { Task } from '../base/state.ts';
import { PackedTask, type Tasks } from '../base/task-store.ts';
import { TaskPacker, unpackTask } from './packed-tasks.ts';

export type StoredTask = Task | PackedTask;

/** Packed tasks that `recent` unpacks at most. */
const RECENT_MAX = 5_000;

export function idOf(stored: StoredTask): TaskId {
  return stored instanceof PackedTask ? stored.id : stored.spec.id;
}

export function typeOf(stored: StoredTask): string {
  return stored instanceof PackedTask ? stored.shape.type : stored.spec.type;
}

/** For reading only: a packed task is returned as a copy. */
export function readable(stored: StoredTask): Task {
  return stored instanceof PackedTask ? unpackTask(stored) : stored;
}

export class TaskTable implements Tasks<Task> {
  readonly #tasks = new IdMap<TaskId, StoredTask>();
  /** Cold tasks that may be ready for packing. */
  readonly #loose = new Set<TaskId>();
  readonly #packer = new TaskPacker();
  #packed = 0;
  /** A new leader asks for these many times in a row. Null after any change. */
  #unpacked: Task[] | null = null;

  constructor(tasks: Iterable<StoredTask> = []) {
    for (const task of tasks) this.set(idOf(task), task);
  }

  get size(): number {
    return this.#tasks.size;
  }

  get packedSize(): number {
    return this.#packed;
  }

  has(id: TaskId): boolean {
    return this.#tasks.has(id);
  }

  isPacked(id: TaskId): boolean {
    return this.#packed > 0 && this.#tasks.get(id) instanceof PackedTask;
  }

  get(id: TaskId): Task | undefined {
    const stored = this.#tasks.get(id);
    if (!(stored instanceof PackedTask)) return stored;
    const task = unpackTask(stored);
    this.set(id, task);
    return task;
  }

  head(id: TaskId): StoredTask | undefined {
    return this.#tasks.get(id);
  }

  set(id: TaskId, task: StoredTask): void {
    if (this.isPacked(id)) this.#packed -= 1;
    this.#tasks.set(id, task);
    this.#unpacked = null;
    if (task instanceof PackedTask) this.#packed += 1;
    else this.mayPack(task);
  }

  delete(id: TaskId): boolean {
    if (this.isPacked(id)) this.#packed -= 1;
    this.#unpacked = null;
    return this.#tasks.delete(id);
  }

  mayPack(task: Task): void {
    if (task.cold !== undefined) this.#loose.add(task.spec.id);
  }

  pack(): void {
    if (this.#loose.size === 0) return;
    for (const id of this.#loose) {
      const stored = this.#tasks.get(id);
      const packed = stored === undefined || stored instanceof PackedTask ? null : this.#packer.pack(stored);
      if (packed !== null) this.set(id, packed);
    }
    this.#loose.clear();
  }

  keys(): IterableIterator<TaskId> {
    return this.#tasks.keys();
  }

  heads(test: (stored: StoredTask) => boolean = () => true): StoredTask[] {
    return this.#tasks.filter(test);
  }

  unpacked(): Task[] {
    this.#unpacked ??= this.heads((stored) => !(stored instanceof PackedTask)) as Task[];
    return [...this.#unpacked];
  }

  *where(test: (packed: PackedTask) => boolean): IterableIterator<Task> {
    for (const stored of this.heads((each) => !(each instanceof PackedTask) || test(each)))
      yield readable(stored);
  }

  recent(since: number): Iterable<Task> {
    let count = 0;
    return this.where(
      ({ endedAt, submittedAt }) => (endedAt ?? submittedAt) >= since && ++count <= RECENT_MAX,
    );
  }

  values(): IterableIterator<Task> {
    return this.where(() => true);
  }

  *[Symbol.iterator](): IterableIterator<[TaskId, Task]> {
    for (const task of this.values()) yield [task.spec.id, task];
  }
}
