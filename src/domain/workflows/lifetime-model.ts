/** The events and state of tasks that continue in a successor, clean up after a cancellation, or cancel what they left running. */
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';
import { chainOf, type TaskId } from '../base/ids.ts';
import type { Asked } from '../base/request-fields.ts';
import type { TypedWait } from './stored-waits.ts';
import { formatFor } from '../base/format-table.ts';

/** Why a task is cleaning up. */
export interface CleanupCause extends Asked {
  /** Only if it has expired: the error with which it will fail. */
  readonly expiry?: { readonly message: string; readonly code: string };
  /** The type's announcement has promised it. So it needs an agent with the feature `cancellation`, and awaits every cancellable child. */
  readonly isAnnounced?: true;
  /** Only if the run had failed: the step or wait at fault, if there was one. */
  readonly failed?: { readonly step?: string };
}

export type CleanupHoldCause = 'pause' | 'limit';

/** The waits for messages that a cleanup's last suspension has not listed, and the types of message that wake the task. */
export interface UnlistedReceives {
  readonly names: readonly string[];
  readonly types: 'any' | readonly string[];
}

export interface Cleanup extends CleanupCause {
  /** Ledger time and sequence of the entry that began it. */
  readonly at: number;
  readonly sequence: number;
  /** The latest attempt at that time. Later ones learn of it from their assignment. */
  readonly attempt: number;
  /** Ledger time from which `cleanupMs` counts, or null while cancelled descendants have yet to end. Default `at`. */
  readonly countsFrom?: number | null;
  /** The waits for messages that the cleanup had open when it last suspended. */
  readonly waits?: readonly TypedWait[];
  readonly unlisted?: UnlistedReceives;
  /** What keeps it from going on, and since which ledger time. */
  readonly hold?: { readonly cause: CleanupHoldCause; readonly since: number };
  /** How long limits have held it, apart from the current hold. */
  readonly limitedMs?: number;
  /** Only of an announced one: the task has saved values since, and so may have undone its steps. */
  readonly hasSaved?: true;
  /** The keys of cancelled children that may have had their side effects. */
  readonly inDoubt?: readonly string[];
  /** The steps that retries with `finish` have let run. */
  readonly finishes?: readonly string[];
}

/** None changes the task's status. */
export interface LifetimeEvents {
  /**
   * A task that has a cleanup was cancelled or has expired. Its descendants are cancelled, and it goes on until its handler ends.
   * `cleanupMs` is there unless the task has stored it.
   */
  'task.cleanupStarted': { readonly id: TaskId; readonly cleanupMs?: number } & CleanupCause;
  /** A pause or a limit now holds the cleanup or, with null, none does any longer. */
  'task.cleanupHeld': { readonly id: TaskId; readonly cause: CleanupHoldCause | null };
  /** The children and votes that an ended task left open are cancelled, and so are those of its failed descendants. */
  'task.descendantsCancelled': { readonly id: TaskId } & Asked;
  /** A cancelled run no longer counts as unfinished. */
  'task.dismissed': { readonly id: TaskId } & Asked;
}

/** A task and its successors. The record is kept as long as the latest task. */
export interface Chain {
  readonly first: TaskId;
  readonly latest: TaskId;
}

export interface LifetimeState {
  /** By `chainOf` any of their ids. */
  readonly chains: Map<number, Chain>;
}

export const lifetimeModel = defineModel<LifetimeEvents, LifetimeState>()({
  events: {
    'task.cleanupStarted': { about: 'task', kind: 'task.cleanupStarted' },
    'task.cleanupHeld': { about: 'task', kind: 'task.cleanupHeld' },
    'task.descendantsCancelled': { about: 'task', kind: 'task.descendantsCancelled' },
    'task.dismissed': { about: 'task', kind: 'task.dismissed', format: formatFor.unfinishedRuns },
  },
  state: {
    chains: recordMap({
      keyOf: ({ first }) => chainOf(first),
      row: rowOf<Chain>('a chain of tasks', { first: column.text(), latest: column.text() }),
      copy: 'shared',
    }),
  },
});
