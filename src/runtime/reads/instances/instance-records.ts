/** The snapshot of an instance, as its task has it or as an event leaves it. */
import type { EventOf, LedgerEvent } from '../../../domain/base/events.ts';
import { given } from '../../../domain/base/fields.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { needsRead, type NoValue, type StoredValue } from '../../../domain/base/stored-value.ts';
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import { baseOf } from '../../../domain/cold/bases.ts';
import { digestsOf, type Segment } from '../../../domain/values/segments.ts';
import type { Format } from '../../../wire/encoding/codec.ts';
import { masked } from '../../../wire/encoding/error-credentials.ts';
import { encodedFor, largeIn } from '../../../wire/encoding/json-text.ts';
import { MACHINE, type InstanceRecord } from '../../../wire/messages/instances.ts';
import type { ColdReader } from '../../values/cold-reader.ts';

/** A snapshot with its values in their stored form. `encodedSnapshot` gives it the form of a message. */
export interface StoredInstanceRecord extends Omit<
  InstanceRecord,
  'state' | 'result' | 'largeState' | 'largeResult'
> {
  readonly state?: StoredValue;
  readonly result?: StoredValue | NoValue;
  /** The base that `state` refers to. The task may have another by the time that the snapshot is read. */
  readonly base?: Segment;
}

export type InstanceChange = EventOf<
  | 'task.saved'
  | 'task.suspended'
  | 'task.retried'
  | 'task.callDropped'
  | 'task.completed'
  | 'task.failed'
  | 'task.cancelled'
>;

const changeTypes: ReadonlySet<string> = new Set<InstanceChange['type']>([
  'task.saved',
  'task.suspended',
  'task.retried',
  'task.callDropped',
  'task.completed',
  'task.failed',
  'task.cancelled',
]);

export function isChange(event: LedgerEvent): event is InstanceChange {
  return changeTypes.has(event.type);
}

/** The snapshot with its state and result as text, if they are in the value stream. Call it in `cold.complete`. */
export function withMoved(snapshot: StoredInstanceRecord, cold: ColdReader): StoredInstanceRecord {
  if (!needsRead(snapshot.state) && !needsRead(snapshot.result)) return snapshot;
  const { state: stored, result, base, ...rest } = snapshot;
  const kept = cold.kept.exact(snapshot.id);
  const isBased = stored !== undefined && base !== undefined;
  const state = isBased ? cold.based(snapshot.id, stored, currentPlaceOf(base, kept)) : stored;
  const needsCore = needsRead(result) || (needsRead(state) && !isBased);
  const task = kept !== undefined && needsCore ? cold.whole(kept) : undefined;
  return {
    ...rest,
    ...given({
      state: needsRead(state) && !isBased ? stateOf(task) : state,
      result: needsRead(result) ? task?.result : result,
    }),
  };
}

/** Compaction may have moved the base. One that the task has given up stays where it was for `valueGraceMs`. */
function currentPlaceOf(base: Segment, task: Task | undefined): Segment {
  const digests = digestsOf(base);
  return task?.segments?.find((each) => digestsOf(each) === digests) ?? base;
}

export function encodedSnapshot(format: Format, snapshot: StoredInstanceRecord): InstanceRecord {
  const { state, result } = snapshot;
  return {
    ...snapshot,
    ...(state !== undefined && { state: encodedFor(format, masked(state)) }),
    ...(result !== undefined && { result: encodedFor(format, masked(result)) }),
    ...given({ largeState: largeIn(state), largeResult: largeIn(result) }),
  };
}

/** A snapshot without its values, in memory or as JSON. */
const SNAPSHOT_BYTES = 300;

/** Without what it has in the value stream. */
export function snapshotBytes({ state, result, error }: StoredInstanceRecord): number {
  return SNAPSHOT_BYTES + valueBytes(state) + valueBytes(result) + valueBytes(error);
}

export function stateOf(task: Task | undefined): StoredValue | undefined {
  return task?.durable?.saved.get(MACHINE)?.value;
}

export function snapshotOf(task: Task, { sequence }: FleetState): StoredInstanceRecord {
  const { spec, status, durable, result, error } = task;
  return {
    id: spec.id,
    sequence,
    status,
    unread: durable?.mailbox.size ?? 0,
    ...given({ state: stateOf(task), base: baseOf(task, stateOf(task)) }),
    ...(status === 'completed' && { result }),
    ...(status === 'failed' && error !== null && { error }),
  };
}

/** Null if the event shows nothing new. A replica's state is at the end of the entry, where the task may be dropped already. */
export function snapshotAfter(
  event: InstanceChange,
  { tasks, sequence }: FleetState,
  saved?: StoredInstanceRecord,
): StoredInstanceRecord | null {
  const task = tasks.get(event.id);
  const values = event.type === 'task.saved' ? event.values : undefined;
  const logged = values?.find(({ name }) => name === MACHINE);
  // An agent waits for the answer to a save before it sends the next, so an edit is the task's last save in its entry.
  const stored = logged?.copies === undefined ? logged?.value : stateOf(task);
  const state = stored ?? saved?.state ?? stateOf(task);
  const base = state === saved?.state || task === undefined ? saved?.base : baseOf(task, state);
  const unread = task?.durable?.mailbox.size ?? 0;
  const common = {
    id: event.id,
    sequence,
    unread,
    ...given({ state, base: needsRead(state) ? base : undefined }),
  };
  switch (event.type) {
    case 'task.saved':
      return stored === undefined && event.read === undefined ? null : { status: 'running', ...common };
    case 'task.suspended':
      return saved === undefined ? null : { status: 'suspended', ...common };
    case 'task.retried':
      return { status: 'pending', ...common };
    case 'task.callDropped':
      return task === undefined
        ? null
        : { status: task.status, ...given({ error: task.error ?? undefined }), ...common };
    case 'task.completed':
      return { status: 'completed', result: event.result, ...common };
    case 'task.failed':
      return { status: 'failed', error: event.error, ...common };
    case 'task.cancelled':
      return { status: 'cancelled', ...common };
  }
}
