/** The event and state of a hold, which `hold.ts` describes. */
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf } from '../base/rows.ts';

interface FleetHold {
  /** The sequence and the ledger time of the entry that began it. */
  readonly sequence: number;
  readonly since: number;
  /** The ledger time of the backup. */
  readonly datedAt: number;
}

export interface HoldEvents {
  /** All work is paused by then. The end of that pause ends the hold. */
  'fleet.held': Pick<FleetHold, 'datedAt'>;
}

export interface HoldState {
  /** Replaced, never changed in place. */
  hold: FleetHold | null;
}

const holdRow = rowOf<FleetHold>('a hold', {
  sequence: column.count,
  since: column.number,
  datedAt: column.number,
});

export const holdModel = defineModel<HoldEvents, HoldState>()({
  events: {
    'fleet.held': {
      about: 'fleet',
      kind: null,
      describe: () => ({
        tone: 'warn',
        text: 'the fleet is held',
        detail: 'no work starts and no timer fires until all work is resumed',
      }),
    },
  },
  state: { hold: { ...column.rowOrNull(holdRow), initial: () => null, copy: (hold) => hold } },
});
