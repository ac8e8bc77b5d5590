/** The event and state of idempotency keys that end early, because the fleet is short of keys: see `capacity/key-shortage.ts`. */
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';

/** How long callers' own keys should last. Senders of webhooks commonly repeat an event for this long. */
export const KEY_LIFE_WANTED_MS = 3 * 86_400_000;

export interface KeyLoss {
  readonly type: string;
  /** Ledger time at which the message of the latest lost key had ended. The keys of later messages are still kept. */
  readonly endedAt: number;
  /** Only if the key was evicted from the archive: the size that the value stream had. */
  readonly streamBytes?: number;
}

export interface KeysEvents {
  /** Removes these keys, with their answers. One that has expired in this entry is skipped. */
  'keys.dropped': { readonly keys: readonly string[] };
  /** The archive has dropped keys of messages to this type before they expired. The other fields are as in `KeyLoss`. */
  'keys.evicted': { readonly taskType: string; readonly endedAt: number; readonly streamBytes: number };
}

export interface KeysState {
  /** By task type, for those that have lately lost a caller's own key. */
  readonly keyLosses: Map<string, KeyLoss>;
}

export const keysModel = defineModel<KeysEvents, KeysState>()({
  events: {
    // The keys are the texts of callers, so the event is not public.
    'keys.dropped': {
      about: 'keys',
      kind: null,
      describe: () => ({ tone: 'plain', text: 'old idempotency keys were dropped', detail: null }),
    },
    'keys.evicted': {
      about: 'keys',
      kind: null,
      describe: () => ({
        tone: 'plain',
        text: 'old idempotency keys were evicted from the archive',
        detail: null,
      }),
    },
  },
  state: {
    keyLosses: recordMap({
      keyOf: ({ type }: KeyLoss) => type,
      row: rowOf<KeyLoss>('a loss of keys', {
        type: column.text(),
        endedAt: column.number,
        streamBytes: column.added(),
      }),
      copy: 'shared',
    }),
  },
});
