/** The rows of the archive. Each is plain, immutable data, which has the same form in a block and in the event of its recall. */
import type { StoredAnswer } from '../answers/answers-model.ts';
import type { TaskId } from '../base/ids.ts';
import type { Remembered } from '../base/request-fields.ts';
import type { Segment } from '../values/segments.ts';
import type { NameRecord } from '../workflows/workflows-model.ts';

interface RowFields {
  /** The task type. All rows of a block have the same type and kind. */
  readonly type: string;
  /** Ledger time at which the run, the work of the key, or the latest attempt of the cold task ended. */
  readonly endedAt: number;
  /** Ledger time at which the run's own `keepMs`, or the key's window, has passed. */
  readonly keptUntil?: number;
}

/** A completed or cancelled run that refers to nothing in the value stream. `fleet/archived-runs.ts` makes and reads it. */
export interface RunRow extends RowFields {
  readonly kind: 'run';
  readonly id: TaskId;
  /** The snapshot row of the task. */
  readonly task: readonly unknown[];
  /** Only if it is the latest task of its name: the rest of the name's record. */
  readonly named?: { readonly name: string; readonly burstAt: number };
  /** Only if it ends a chain: the id of the chain's first task. */
  readonly first?: TaskId;
  /** It was submitted with `once`. */
  readonly isOnce?: true;
  /** It has only its name and outcome, and may have failed: see `retention/kept-names.ts`. */
  readonly isReduced?: true;
}

/** A suspended task that refers to nothing in the value stream but its long logs. `fleet/cold-rows.ts` makes and reads it. */
export interface ColdRow extends RowFields {
  readonly kind: 'cold';
  readonly id: TaskId;
  /** The snapshot row of the task. */
  readonly task: readonly unknown[];
  /** Only if its logs are long: their segments, which `task` lacks. Some may have been evicted: see `values/cold-logs.ts`. */
  readonly segments?: readonly Segment[];
  /** Ledger time of its first timer or reminder. */
  readonly dueAt?: number;
  /** Only if it has a name: the rest of the name's record. */
  readonly named?: { readonly name: string } & Pick<NameRecord, 'burstAt' | 'wasUsed'>;
  /** It is recalled only after this task. */
  readonly parent?: TaskId;
  /** Only if it continues a chain: the id of the chain's first task. */
  readonly first?: TaskId;
  /** Only if it or one of its reminders needs a version above the first: the highest. */
  readonly version?: number;
  /** Read them with `remindersOfRow`. */
  readonly reminders?: readonly object[];
  /** Only if its messages have keys: the longest of their windows. */
  readonly keyWindowMs?: number;
}

/** An idempotency key with its answer. `archived-keys.ts` makes and reads it. */
export interface KeyRow extends RowFields {
  readonly kind: 'key';
  readonly key: string;
  readonly remembered: Remembered;
  readonly answer?: StoredAnswer;
}

export type TaskRow = RunRow | ColdRow;
export type ArchiveRow = TaskRow | KeyRow;
