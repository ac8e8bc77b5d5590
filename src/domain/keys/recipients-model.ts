/** What the state keeps of the tasks whose messages have keys in the archive: see `key-recipients.ts`. */
import { defineModel } from '../base/feature-model.ts';
import { chainOf, type TaskId } from '../base/ids.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';

/** An end or a retry of the recipient, which restarts the windows of the keys that are alive then. */
interface Restart {
  /** Ledger time from which the windows count. */
  readonly at: number;
  /** The time of the first of several restarts without a gap, and the number of messages by then. They decide which keys were alive. */
  readonly since: number;
  readonly numbered: number;
}

/** Replaced, never changed in place. */
export interface KeyRecipient {
  /** Any id of its chain. */
  readonly id: TaskId;
  /** The longest window of its archived keys. */
  readonly windowMs: number;
  /** Ledger time at which the record goes, unless the task is open or failed then. */
  readonly expiresAt: number;
  readonly restart?: Restart;
  readonly isDeleted?: true;
}

export interface RecipientsState {
  /** By `recipientKeyOf`, in order of expiry. */
  readonly keyRecipients: Map<string, KeyRecipient>;
}

/** What a record counts against `keptBytesMax`. */
export const RECIPIENT_BYTES = 80;

export function recipientKeyOf(id: string): string {
  return String(chainOf(id));
}

export const recipientsModel = defineModel<object, RecipientsState>()({
  events: {},
  state: {
    keyRecipients: recordMap({
      keyOf: ({ id }: KeyRecipient) => recipientKeyOf(id),
      row: rowOf<KeyRecipient>('a recipient of archived keys', {
        id: column.text(),
        windowMs: column.number,
        expiresAt: column.number,
        restart: column.added(),
        isDeleted: column.added(),
      }),
      copy: 'shared',
    }),
  },
});
