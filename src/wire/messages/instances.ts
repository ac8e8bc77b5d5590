/**
 * Schemas of a client's wait for the snapshots of a statechart's instance. The leader forwards the saved value unread; whoever shows it
 * converts it with `instanceView`.
 */
import { isRecord } from '../../domain/base/fields.ts';
import { taskStatuses } from '../../domain/base/statuses.ts';
import { positionOf, type EventPosition } from '../../lib/event-ids.ts';
import { Type, type Static } from '../validation/schema.ts';
import {
  Closed,
  Count,
  Described,
  described,
  ErrorViewSchema,
  Text,
  Texts,
  Time,
  words,
  type Shown,
} from '../views/views.ts';
import { Label } from './workflows.ts';
import { Id, key, TypeName } from './fields.ts';
import { LargeSchema } from './values.ts';

/** Name and kind of the saved value in which an instance keeps its state. */
export const MACHINE = 'machine';

const WaitMs = Type.Integer({ minimum: 0, maximum: 30_000 });

/** A long poll. It has either `id`, or `type` and `name`, or `sent`. */
export const InstancePollSchema = Closed({
  id: Type.Optional(Id),
  type: Type.Optional(TypeName),
  name: Type.Optional(Label),
  /** How long the leader may hold the request while it has nothing to report. */
  waitMs: WaitMs,
  /** The `cursor` of the previous reply. Default: the current snapshot. */
  after: Type.Optional(Type.String({ maxLength: 64 })),
  /** With `id`: asks only what becomes of the message with this number. */
  message: Type.Optional(Type.Integer({ minimum: 1 })),
  /** Like `message`, for the `send` with this request key. The poll can then leave in the same write, without waiting for the receipt. */
  sent: key,
  /** With `type` and `name`: asks for an actor's events instead. Without `after`, the reply comes at once, and has only a cursor. */
  events: Type.Optional(Type.Literal(true)),
});
export type InstancePoll = Static<typeof InstancePollSchema>;

const taskFields = {
  id: Text("id of the instance's task"),
  status: words(taskStatuses, 'status of that task: suspended while it waits, completed in a final state'),
  unread: Count('stored messages that it has not taken yet'),
  sequence: Count('a ledger entry after which it had this snapshot; a later snapshot has a higher one'),
};

/** `state` and `result` are encoded like a payload. */
const InstanceRecordSchema = Closed({
  ...taskFields,
  state: Type.Optional(Type.Unknown(described('the saved value `machine`, if the task has one'))),
  result: Type.Optional(Type.Unknown()),
  largeState: Type.Optional(LargeSchema),
  largeResult: Type.Optional(LargeSchema),
  error: Type.Optional(ErrorViewSchema),
});
export type InstanceRecord = Shown<typeof InstanceRecordSchema>;

/** Whether no snapshot can follow. A failed instance may be retried. */
export function isLast({ status }: Pick<InstanceRecord, 'status'>): boolean {
  return status === 'completed' || status === 'cancelled';
}

export const MessageDeliverySchema = Described('what has become of a message', {
  id: Text('the task that has the message now, which is a later one of the name if it was passed on'),
  number: Count('number of the message within that task'),
  status: words(
    ['waiting', 'read', 'unread', 'skipped'],
    '`unread`: the task has ended or failed without reading it; `skipped`: a retry has dropped it',
  ),
  /** The first snapshot that includes the message, or the one with which the task ended. */
  snapshot: Type.Optional(InstanceRecordSchema),
});
export type MessageDelivery = Shown<typeof MessageDeliverySchema>;

export const SnapshotBatchSchema = Closed({
  snapshots: Type.Array(InstanceRecordSchema, described('in the order in which they were stored')),
  isCurrent: Type.Boolean(described('the list has only the current snapshot, since `after` is not known')),
  cursor: Text('pass as `after` for the next ones'),
});
export type SnapshotBatch = Shown<typeof SnapshotBatchSchema>;

export const EventBatchSchema = Closed({
  events: Texts('consecutive events, as JSON texts'),
  isMissed: Type.Boolean(described('events before these are no longer kept, or may have existed')),
  cursor: Text('the id of the last event; pass as `after` for the next ones'),
});
export type EventBatch = Shown<typeof EventBatchSchema>;

/** The position before the first event of the batch. */
export function startOfBatch({ events, cursor }: EventBatch): EventPosition {
  const { series, count } = positionOf(cursor);
  return { series, count: count - events.length };
}

export const InstanceViewSchema = Described('a stored snapshot of an instance of a statechart', {
  ...taskFields,
  value: Type.Unknown(described("the state value, as in XState: 'open' or { open: 'urgent' }")),
  context: Type.Unknown(described('the context, as JSON')),
  tags: Texts('tags of the active states'),
  version: Count('version of the machine that stored it'),
  timers: Type.Array(
    Closed({ label: Text('such as `after patience`'), at: Time('when it fires') }),
    described('pending timers'),
  ),
  output: Type.Optional(Type.Unknown(described("the machine's output; only if it is completed"))),
  error: Type.Optional(ErrorViewSchema),
});
export type InstanceView = Shown<typeof InstanceViewSchema>;

/** A message that an instance has read without taking it as an event. */
export interface DroppedEvent {
  readonly number: number;
  readonly reason: string;
}

/** The part of the saved value that readers without the machine's code use. */
export interface ReadableState {
  readonly version: number;
  readonly snapshot: { readonly value: unknown; readonly context: unknown };
  readonly timers: readonly { readonly label: string; readonly at: number }[];
  /** May be absent if there are none, or if the stored state has no record of them. */
  readonly tags?: readonly string[];
  /** The latest ones, oldest first. */
  readonly dropped?: readonly DroppedEvent[];
  /** The latest runs of consecutive events that caused no transition, each as its first and last number, oldest first. */
  readonly ignored?: readonly (readonly [number, number])[];
}

/** Any handler can save a value under the name `machine`. */
export function isReadableState(state: unknown): state is ReadableState {
  if (!isRecord(state) || !isRecord(state['snapshot']) || typeof state['version'] !== 'number') return false;
  const areRecords = (list: unknown): boolean => Array.isArray(list) && list.every(isRecord);
  return areRecords(state['timers']) && areRecords(state['dropped'] ?? []);
}

/** `snapshot` must be decoded. Returns null if the task has stored no state of a statechart. */
export function instanceView(stored: InstanceRecord): InstanceView | null {
  const { id, status, unread, sequence, state, result, error } = stored;
  if (!isReadableState(state)) return null;
  const { snapshot, version, timers, tags = [] } = state;
  return {
    id,
    status,
    value: snapshot.value,
    context: snapshot.context,
    tags,
    version,
    timers: timers.map(({ label, at }) => ({ label, at })),
    unread,
    sequence,
    ...(status === 'completed' && { output: result ?? null }),
    ...(error !== undefined && { error }),
  };
}
