/** Restores from a backup. The state keeps the latest ones, so that each is recorded once, and so that they outlive their entries. */
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf } from '../base/rows.ts';

export const RESTORES_MAX = 100;

/** What `conclave restore` leaves on the streams that it restores. */
export interface RestoreMark {
  /** Random, and the same on all streams of one restore. */
  readonly id: string;
  /** When the restore began, in Unix milliseconds. */
  readonly at: number;
  /** When the backup began, in Unix milliseconds. */
  readonly backupAt: number;
  /** Who ran the restore, as far as the command knew. */
  readonly by: string;
  /** Whether the fleet is to be held until all work is resumed. */
  readonly hold?: true;
}

interface RestoreFields extends Omit<RestoreMark, 'at' | 'hold'> {
  /** The mark's `at`. The entry is later, since it needs a leader and this format. */
  readonly restoredAt: number;
}

interface RecordedRestore extends RestoreFields {
  /** Of the entry that recorded it. */
  readonly sequence: number;
  readonly at: number;
}

export interface RestoreEvents {
  'fleet.restored': RestoreFields;
}

export interface RestoreState {
  /** Oldest first. Replaced, never changed in place. */
  restores: readonly RecordedRestore[];
}

const restoreRow = rowOf<RecordedRestore>('a restore', {
  sequence: column.count,
  at: column.number,
  id: column.text(),
  restoredAt: column.number,
  backupAt: column.number,
  by: column.text(),
});

export const restoresModel = defineModel<RestoreEvents, RestoreState>()({
  events: { 'fleet.restored': { about: 'fleet', kind: null } },
  state: { restores: { ...column.rows(restoreRow), initial: () => [], copy: (list) => list } },
});
