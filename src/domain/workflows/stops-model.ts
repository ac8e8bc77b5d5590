/** The state of task trees that are being cancelled from the inside out. `stops.ts` has the rules. */
import { defineModel } from '../base/feature-model.ts';
import { chainOf, type TaskId } from '../base/ids.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';

/** A cancelled task for which an ancestor waits, or which waits for its descendants. */
export interface TreeStop {
  readonly id: TaskId;
  /** The parent that waits for it, and its key there. Absent at the top of the tree. */
  readonly parent?: { readonly id: TaskId; readonly key: string };
  /** How many records name this one as their parent. */
  readonly below: number;
  readonly hasEnded?: true;
  /** Ledger time after which a handler without `cleanupMs` is no longer waited for. */
  readonly until: number;
}

export interface StopsState {
  /** By `chainOf` the id, so that a successor takes its predecessor's place. */
  readonly stops: Map<number, TreeStop>;
}

export const stopsModel = defineModel<object, StopsState>()({
  events: {},
  state: {
    stops: recordMap({
      keyOf: ({ id }) => chainOf(id),
      row: rowOf<TreeStop>('a cancelled task of a tree', {
        id: column.text(),
        below: column.count,
        until: column.number,
        parent: column.added(),
        hasEnded: column.added(),
      }),
      copy: 'shared',
    }),
  },
});
