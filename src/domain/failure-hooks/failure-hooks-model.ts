/** The types that have a failure hook, the failures whose hooks are yet to be submitted, and the hooks that are open. */
import type { FailureHook } from '../base/failure-hook.ts';
import { defineModel } from '../base/feature-model.ts';
import type { TaskId } from '../base/ids.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';
import type { TaskError } from '../base/task-error.ts';

/** The failures of one task whose hooks have not been submitted. */
export interface DueHooks {
  readonly id: TaskId;
  readonly hookType: string;
  /**
   * Oldest first, and never empty. Null stands for the error that the task still has, so that a million waiting failures do not store
   * theirs twice. A retry clears the task's error, and moves it here.
   */
  readonly errors: readonly (TaskError | null)[];
}

interface OpenHooks {
  /** The task that has failed, which may have been dropped since. */
  readonly id: TaskId;
  /** Never empty. */
  readonly hooks: readonly TaskId[];
}

export interface FailureHooksState {
  /** By the type that has the hook. A record outlasts the agents that announced it. */
  readonly failureHooks: Map<string, FailureHook>;
  /** In the order of the failures. */
  readonly dueHooks: Map<TaskId, DueHooks>;
  readonly openHooks: Map<TaskId, OpenHooks>;
}

export const failureHooksModel = defineModel<object, FailureHooksState>()({
  events: {},
  state: {
    failureHooks: recordMap({
      keyOf: ({ type }) => type,
      row: rowOf<FailureHook>('a failure hook', { type: column.text(), hookType: column.text() }),
      copy: 'shared',
    }),
    dueHooks: recordMap({
      keyOf: ({ id }) => id,
      row: rowOf<DueHooks>('a due hook', {
        id: column.text(),
        hookType: column.text(),
        errors: column.opaque(),
      }),
      copy: 'shared',
    }),
    openHooks: recordMap({
      keyOf: ({ id }) => id,
      row: rowOf<OpenHooks>('an open hook', { id: column.text(), hooks: column.opaque() }),
      copy: 'shared',
    }),
  },
});
