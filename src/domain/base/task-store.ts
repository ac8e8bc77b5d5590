/**
 * How the state holds its tasks. A cold task or a small ended run may be compressed: held as its snapshot row as a difference, beside the few fields that scans need. The
 * form is local to a process, and no decision depends on it.
 */
import type { Sample } from '../../lib/json-difference.ts';
import type { TaskId } from './ids.ts';
import type { taskStatuses } from './statuses.ts';
import type { TaskIndex } from './task-index.ts';

type TaskStatus = (typeof taskStatuses)[number];

/**
 * The tasks in the order of their submission. `get` decompresses a task in place, and `compress` undoes that, so nobody may keep the object of a
 * suspended, completed or cancelled task from one entry to the next. Only those are ever compressed. The table lacks the cold rows of the
 * archive, and the lookup of one may throw: see `cold-tasks.ts`.
 */
export interface Tasks<Task> extends Iterable<[TaskId, Task]> {
  readonly size: number;
  readonly compressedSize: number;
  has(id: TaskId): boolean;
  isCompressed(id: TaskId): boolean;
  get(id: TaskId): Task | undefined;
  /** For reading only: a compressed task is returned as a copy, and stays compressed. */
  peek(id: TaskId): Task | undefined;
  /** The task as it is stored. */
  head(id: TaskId): Task | CompressedTask | undefined;
  set(id: TaskId, task: Task | CompressedTask): void;
  delete(id: TaskId): boolean;
  /** Call when a task may have become compressible. */
  mayCompress(task: Task): void;
  /** Call between entries, when no decision holds a task. */
  compress(): void;
  keys(): IterableIterator<TaskId>;
  /** All tasks as they are stored, or those that pass the test. This is the cheap scan. */
  heads(test?: (stored: Task | CompressedTask) => boolean): (Task | CompressedTask)[];
  uncompressed(): Task[];
  /** For reading only: this task's failure hooks, its refused messages, and its children whose type ends with `ACTOR_SUFFIX`. The first call scans all tasks. */
  companionsOf(owner: TaskId): Task[];
  /** The tasks that are not compressed, and copies of the compressed ones that pass the test. */
  where(test: (compressed: CompressedTask) => boolean): IterableIterator<Task>;
  /** For statistics: `where` a task was submitted or has ended since this time, but only the latest few thousand of the compressed ones. */
  recent(since: number): Iterable<Task>;
  /** Slow if many tasks are compressed. */
  values(): IterableIterator<Task>;
}

export const compressedTimers = ['task.due', 'task.expiry', 'task.drop'] as const;

/** What lists index a task by. */
export interface Traits {
  readonly type: string;
  readonly status: TaskStatus;
  readonly agent: string | null;
  readonly states: readonly string[];
  readonly capabilities: readonly string[];
}

/** What many compressed tasks have in common. */
export interface TaskShape extends Traits {
  readonly isRun: boolean;
  /** It has a parent, or a schedule submitted it. */
  readonly hasOrigin: boolean;
  /** A small run of which nothing is in a segment. */
  readonly isWhole?: true;
  /** It may need a version above the first. */
  readonly isVersioned: boolean;
  /** What happens at `timerAt`. */
  readonly timer: (typeof compressedTimers)[number];
  /** A similar row, without the data of any task. */
  readonly model: Sample;
}

/** What filters read of the few compressed tasks that have it. */
export interface TaskColumns {
  readonly stateLeads?: readonly number[];
  readonly index?: TaskIndex;
}

export class CompressedTask {
  readonly id: TaskId;
  readonly shape: TaskShape;
  /** How its row differs from the model of its shape. */
  readonly difference: string;
  readonly name: string | null;
  readonly ordinal: number;
  readonly submittedAt: number;
  readonly enteredAt: number;
  readonly timerAt: number | null;
  /** All of its tags. A task without any lacks the property, and so takes no memory for it. */
  declare readonly tags?: readonly string[];
  /** Absent like `tags`. */
  declare readonly columns?: TaskColumns | undefined;

  constructor(fields: Omit<CompressedTask, 'status' | 'endedAt'>) {
    this.id = fields.id;
    this.shape = fields.shape;
    this.difference = fields.difference;
    this.name = fields.name;
    this.ordinal = fields.ordinal;
    this.submittedAt = fields.submittedAt;
    this.enteredAt = fields.enteredAt;
    this.timerAt = fields.timerAt;
    if (fields.tags !== undefined && fields.tags.length > 0) Object.assign(this, { tags: fields.tags });
    if (fields.columns !== undefined) Object.assign(this, { columns: fields.columns });
  }

  get status(): TaskStatus {
    return this.shape.status;
  }

  get endedAt(): number | null {
    return this.shape.status === 'suspended' ? null : this.enteredAt;
  }
}
