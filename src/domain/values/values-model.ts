/** What the ledger knows of the value stream: its identity, where each live value lies, and what may be purged. */
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf } from '../base/rows.ts';
import { counter, recordMap } from '../base/state-parts.ts';
import type { TaskId } from '../base/ids.ts';
import type { Asked } from '../base/request-fields.ts';
import type { Reference } from '../base/stored-value.ts';

/** A value that is held. Equal values are stored once. */
export interface HeldValue {
  readonly hash: string;
  readonly bytes: number;
  /** Its records, in order. Empty once it is lost. Replaced, never changed in place. */
  records: readonly Reference[];
  /** The ids of the tasks that hold it, and the names of other holders (`holders.ts`). It leaves the state with the last of them. */
  readonly holders: Set<string>;
}

/** A message that holds segments of tasks. Replaced, never changed in place. */
export interface Pack {
  readonly sequence: number;
  /** The length of the parts that were ever referred to, and of those that still are. */
  readonly bytes: number;
  readonly liveBytes: number;
  /** The part of `liveBytes` that the logs of cold rows have, if any (`cold-logs.ts`). */
  readonly coldBytes?: number;
  /** The rows have lost what they had in it, and no other may refer to it. */
  readonly isEvicted?: true;
}

/** From ledger time `at` on, nothing refers to a message at or below `upTo`. */
export interface Release {
  readonly upTo: number;
  readonly at: number;
}

/** Replaced, never changed in place. */
export interface KnownStream {
  /** Random. A stream that is created again has another. */
  readonly id: string;
  /** The highest sequence that the ledger has named. A stream that ends before it has lost messages. */
  readonly last: number;
  /** No new reference may point at or below this sequence. */
  readonly sealed: number;
  /** No reference points at or below this sequence. */
  readonly released: number;
  /** The releases that may not have been purged yet, oldest first. */
  readonly releases: readonly Release[];
}

/** Record number `index` of a value was copied from the message `from` to the start of the message `to`. */
export interface Move {
  readonly hash: string;
  readonly index: number;
  readonly from: number;
  readonly to: number;
}

export interface SequenceRange {
  readonly first: number;
  readonly last: number;
}

/**
 * A record of the large value with this hash, a part of one of this task's segments, this block of the archive, or the logs that cold rows
 * have in this pack. Only the rows have the digests of those, so that `part` has none.
 */
export type Need = { readonly part: Reference } & (
  | { readonly value: string }
  | { readonly task: TaskId }
  | { readonly block: number }
  | { readonly pack: number }
);

export interface ValueEvents {
  'values.opened': { readonly stream: string };
  /** The next event about a task holds the value. An equal value that is stored already gets these records. */
  'value.stored': Pick<HeldValue, 'hash' | 'bytes'> & { readonly records: readonly Reference[] };
  'values.sealed': { readonly upTo: number };
  'values.moved': { readonly moves: readonly Move[] };
  'values.released': { readonly upTo: number };
  'values.purged': { readonly upTo: number };
  /** An operator has accepted that only these messages remain. Null: the stream is gone. */
  'values.lost': Asked & { readonly kept: SequenceRange | null };
  /** An operator has accepted that these cannot be read. Each loses its whole value or segment. Blocks go by `archive.dropped`. */
  'values.givenUp': Asked & { readonly needs: readonly Exclude<Need, { readonly block: number }>[] };
}

export interface ValueState {
  /** Null until the first large value, and after its loss was accepted. */
  valueStream: KnownStream | null;
  readonly values: Map<string, HeldValue>;
  readonly packs: Map<number, Pack>;
  /** Total length of the records of `values`, of the live parts of `packs`, and of the archive. */
  liveValueBytes: number;
}

export const referenceRow = rowOf<Reference>('a reference', {
  sequence: column.count,
  offset: column.count,
  length: column.count,
  hash: column.text(),
});

const streamRow = rowOf<KnownStream>('the value stream', {
  id: column.text(),
  last: column.count,
  sealed: column.count,
  released: column.count,
  releases: column.rows(rowOf<Release>('a release', { upTo: column.count, at: column.number })),
});

const valueRow = rowOf<HeldValue>('a large value', {
  hash: column.text(),
  bytes: column.count,
  records: column.rows(referenceRow),
  holders: { write: (holders) => [...holders], read: (fields) => new Set(fields.texts()) },
});

/** The row of an event that is not published. */
export function internal<Fields>(text: (fields: Fields) => string, tone: 'plain' | 'bad' = 'plain') {
  return {
    about: 'values',
    kind: null,
    describe: (fields: Fields) => ({ tone, text: text(fields), detail: null }),
  } as const;
}

export const valuesModel = defineModel<ValueEvents, ValueState>()({
  events: {
    'values.opened': internal(() => 'the value stream was opened'),
    'value.stored': internal(({ bytes }) => `a value of ${bytes} bytes was stored`),
    'values.sealed': internal(({ upTo }) => `the value stream was sealed up to message ${upTo}`),
    'values.moved': internal(() => 'the value stream was compacted'),
    'values.released': internal(({ upTo }) => `the value stream was released up to message ${upTo}`),
    'values.purged': internal(({ upTo }) => `the value stream was purged up to message ${upTo}`),
    'values.lost': internal(() => 'the loss of large values was accepted', 'bad'),
    'values.givenUp': {
      ...internal(() => 'the loss of unreadable records was accepted', 'bad'),
    },
  },
  state: {
    valueStream: { ...column.rowOrNull(streamRow), initial: () => null, copy: (stream) => stream },
    values: recordMap({
      keyOf: ({ hash }: HeldValue) => hash,
      row: valueRow,
      copy: (value) => ({ ...value, holders: new Set(value.holders) }),
    }),
    packs: recordMap({
      keyOf: ({ sequence }: Pack) => sequence,
      row: rowOf<Pack>('a pack', {
        sequence: column.count,
        bytes: column.count,
        liveBytes: column.count,
        coldBytes: column.added(),
        isEvicted: column.added(),
      }),
      copy: 'shared',
    }),
    liveValueBytes: counter,
  },
});
