/** The runs that went on after a failure while earlier work was still open. Their records outlast them, since most end soon after. */
import { defineModel } from '../base/feature-model.ts';
import { formatFor } from '../base/format-table.ts';
import type { TaskId } from '../base/ids.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';

export interface Overtake {
  readonly id: TaskId;
  readonly taskType: string;
  /** Ledger time. */
  readonly at: number;
}

export interface OvertakesState {
  /** By task, oldest first. */
  readonly overtakes: Map<TaskId, Overtake>;
}

export const overtakesModel = defineModel<object, OvertakesState>()({
  format: formatFor.overtakes,
  events: {},
  state: {
    overtakes: recordMap({
      keyOf: ({ id }) => id,
      row: rowOf<Overtake>('a run that has overtaken its work', {
        id: column.text(),
        taskType: column.text(),
        at: column.number,
      }),
      copy: 'shared',
    }),
  },
});
