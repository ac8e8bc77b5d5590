/**
 * A task has diverged if the code of an agent could not follow its records. It is then `suspended`, and waits for other code. No message
 * and no timer of its own wakes it: only an offer does (`placement/order/offers.ts`), which is an ordinary attempt.
 *
 * The details are in `WorkflowState.divergence`, so they move and are compressed with the task. This index lists the tasks, so that
 * neither a new leader nor the fleet's health has to look at all of them.
 */
import { defineModel } from '../base/feature-model.ts';
import type { TaskId } from '../base/ids.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';

export interface DivergedTask {
  readonly id: TaskId;
  readonly type: string;
  /** Ledger time. */
  readonly since: number;
}

export interface DivergenceState {
  /** The tasks for which `isDiverged` holds. */
  readonly diverged: Map<TaskId, DivergedTask>;
}

export const divergenceModel = defineModel<object, DivergenceState>()({
  events: {},
  state: {
    diverged: recordMap({
      keyOf: ({ id }) => id,
      row: rowOf<DivergedTask>('a diverged task', {
        id: column.text(),
        type: column.text(),
        since: column.number,
      }),
      copy: 'shared',
    }),
  },
});
