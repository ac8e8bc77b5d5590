/** The snapshot row of a task's durable state. It omits the totals, which follow from the rest. */
import { column, rowOf, type Column, type Columns, type RowCodec } from '../base/rows.ts';
import type { Parent } from '../base/events.ts';
import { fieldsWith, recordOf } from '../base/field-tables.ts';
import { Fields } from '../base/fields.ts';
import { endStatuses, proposalStatuses } from '../base/statuses.ts';
import { durableFields } from './durable-fields.ts';
import {
  emptyWorkflow,
  totalsOf,
  type Child,
  type WorkflowState,
  type DurableValue,
  type StoredMessage,
  type Totals,
} from './workflow-state.ts';

export const parentRow = rowOf<Parent>('a parent', {
  id: column.text(),
  key: column.text(),
  level: column.count,
  cancellable: column.added(),
  actor: column.added(),
  follows: column.added(),
});

const valueRow = rowOf<DurableValue>('a saved value', {
  name: column.text(),
  value: column.storedValue,
  kind: column.optionalText,
  tookMs: { write: (ms) => ms ?? null, read: (fields) => fields.numberOrNull() ?? undefined },
  at: column.number,
  journal: column.added(),
});

const childRow = rowOf<Child>('a child', {
  key: column.text(),
  kind: column.oneOf(['child', 'vote', 'request']),
  id: column.text(),
  type: column.text(),
  status: column.oneOf([...endStatuses, ...proposalStatuses]),
  message: column.numberOrNull,
  cancellable: column.added(),
  ticket: column.added(),
});

/** Messages are immutable and of several shapes, so they are stored as they are. */
function messageIn(value: unknown): StoredMessage {
  const field = Fields.named(value, 'a message');
  field('kind').oneOf(['sent', 'child', 'vote', 'started']);
  field('number').count();
  field('at').number();
  return value as StoredMessage;
}

function mapColumn<Key, T>(
  keyOf: (record: T) => Key,
  { write, read }: { readonly write: (record: T) => unknown; readonly read: (row: unknown) => T },
): Column<Map<Key, T>> {
  return {
    // V8 spreads a map's values natively, which `Array.from` with a function does not.
    write: (records) => [...records.values()].map((record) => write(record)),
    read: (fields) => new Map(fields.list(read).map((record) => [keyOf(record), record])),
  };
}

const addedFields = fieldsWith(durableFields, 'stored', 'added');

const storedRow = rowOf<Omit<WorkflowState, keyof Totals>>(
  'the durable state of a task',
  {
    saved: mapColumn(({ name }) => name, valueRow),
    mailbox: mapColumn(({ number }: StoredMessage) => number, {
      write: (message) => message,
      read: messageIn,
    }),
    children: mapColumn(({ key }) => key, childRow),
    past: column.rows(childRow),
    numbered: column.count,
    shown: column.count,
    commit: column.count,
    passedOn: column.count,
    wokenAt: column.number,
    wake: column.opaque(),
    note: column.textOrNull(),
    states: column.texts,
    ...(recordOf(addedFields, column.added) as Columns<Pick<WorkflowState, (typeof addedFields)[number]>>),
  },
  emptyWorkflow,
);

export const workflowRow: RowCodec<WorkflowState> = {
  write: storedRow.write,
  read: (row) => {
    const stored = storedRow.read(row);
    return Object.assign(stored, totalsOf(stored));
  },
};
