/** What the ledger knows of encryption keys: only their ids. The sealing itself is beneath the ports, in `src/sealing`. */
import { defineModel } from '../base/feature-model.ts';
import { formatFor } from '../base/format-table.ts';
import { UNSEALED } from '../base/key-ids.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';
import type { Asked } from '../base/request-fields.ts';

export interface FormerKey {
  readonly id: string;
  /** Ledger time at which another key took its place. */
  readonly until: number;
}

/** What must leave the streams, so that only the key that stores remains in them. */
export interface Rewrite {
  /** The entry of the request. No earlier entry or snapshot may stay. */
  readonly sequence: number;
  /** The value stream with this id must be compacted up to this message. */
  readonly stream: string | null;
  readonly valuesUpTo: number;
}

export interface EncryptionEvents {
  'encryption.rewriteRequested': Asked & { readonly valuesUpTo: number };
  /** The entry with this event is the first that the key seals. */
  'encryption.keyChanged': { readonly id: string };
}

export interface EncryptionState {
  /** The id of the key that seals entries, snapshots and values. */
  storingKey: string;
  /** By id, oldest first. */
  readonly formerKeys: Map<string, FormerKey>;
  /** The latest that was requested. */
  rewrite: Rewrite | null;
}

const formerKeyRow = rowOf<FormerKey>('a former key', { id: column.text(), until: column.number });

const rewriteRow = rowOf<Rewrite>('the rewrite', {
  sequence: column.count,
  stream: column.textOrNull(),
  valuesUpTo: column.count,
});

export const encryptionModel = defineModel<EncryptionEvents, EncryptionState>()({
  format: formatFor.sealing,
  events: {
    'encryption.keyChanged': {
      about: 'encryption',
      kind: null,
      describe: ({ id }) => ({
        tone: 'plain',
        text:
          id === UNSEALED ? 'stored data is no longer sealed' : `stored data is now sealed with key ${id}`,
        detail: null,
      }),
    },
    'encryption.rewriteRequested': {
      about: 'encryption',
      kind: null,
      describe: ({ by }) => ({
        tone: 'plain',
        text: 'stored data is being rewritten with the current key',
        detail: by === undefined ? null : `by ${by}`,
      }),
    },
  },
  state: {
    rewrite: { ...column.rowOrNull(rewriteRow), initial: () => null, copy: (rewrite) => rewrite },
    storingKey: { ...column.text(), initial: () => UNSEALED, copy: (id) => id },
    formerKeys: recordMap({ keyOf: ({ id }) => id, row: formerKeyRow, copy: 'shared' }),
  },
});
