/** What the ledger knows of the completed and cancelled runs that a limit of count or bytes has dropped before their age. */
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf } from '../base/rows.ts';

export interface HistoryCut {
  /** Ledger time of the latest end among those runs. Older ones may still be kept, but history is complete only after it. */
  readonly endedAt: number;
  /** The setting that has dropped that run. */
  readonly limit: string;
}

export interface ReachEvents {
  'history.cut': HistoryCut;
}

export interface ReachState {
  /** Null until a limit drops a run. Replaced, never changed in place. */
  historyCut: HistoryCut | null;
}

const cutRow = rowOf<HistoryCut>('the cut of history', { endedAt: column.number, limit: column.text() });

export const reachModel = defineModel<ReachEvents, ReachState>()({
  events: {
    'history.cut': {
      about: 'history',
      kind: null,
      describe: ({ limit }) => ({ tone: 'plain', text: `ended runs have reached ${limit}`, detail: null }),
    },
  },
  state: { historyCut: { ...column.rowOrNull(cutRow), initial: () => null, copy: (cut) => cut } },
});
