/** The progress of `sendMany`, by which a repeat or another leader continues it. */
import { HOUR_MS } from '../../lib/duration.ts';
import { defineModel } from '../base/feature-model.ts';
import { formatFor } from '../base/format-table.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';

export const BULK_SENDS_MAX = 10_000;

/** How long the progress lasts after its latest change. */
export const progressKeptMs = {
  withKey: 72 * HOUR_MS,
  /** Nobody can repeat the call, so it need only outlast the retries of a request. */
  withoutKey: HOUR_MS,
  /** The step has its record, so only a late copy of a request can still come. */
  afterStep: 60_000,
};

/** The tasks that could not take the message for one reason. */
export interface Unreached {
  readonly reason: 'failed' | 'mailboxFull';
  readonly count: number;
  /** The id of the first. */
  readonly example: string;
}

export interface BulkSend {
  readonly key: string;
  /** Of its filter and message. */
  readonly digest: string;
  /** The ordinals of the tasks that it has yet to examine: from `next`, and below `end`. */
  readonly next: number;
  readonly end: number;
  /** Messages that it has stored. */
  readonly count: number;
  readonly unreached: readonly Unreached[];
  readonly expiresAt: number;
}

export interface BulkSendEvents {
  /** Follows the messages of one batch, in the same entry. It also removes the records that have expired. */
  'bulkSend.advanced': BulkSend;
}

export interface BulkSendState {
  /** By key. */
  readonly bulkSends: Map<string, BulkSend>;
}

export const bulkSendsModel = defineModel<BulkSendEvents, BulkSendState>()({
  format: formatFor.bulkSends,
  events: {
    'bulkSend.advanced': {
      about: 'bulkSend',
      kind: null,
      describe: ({ count }) => ({
        tone: 'plain',
        text: 'a message was sent to many tasks',
        detail: `${count} so far`,
      }),
    },
  },
  state: {
    bulkSends: recordMap({
      keyOf: ({ key }) => key,
      row: rowOf<BulkSend>('a message to many tasks', {
        key: column.text(),
        digest: column.text(),
        next: column.count,
        end: column.count,
        count: column.count,
        unreached: column.opaque(),
        expiresAt: column.number,
      }),
      copy: 'shared',
    }),
  },
});
