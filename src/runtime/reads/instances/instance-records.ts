/** The snapshot of an instance, as its task has it or as an event leaves it. */
import type { EventOf, LedgerEvent } from '../../../domain/base/events.ts';
import { given } from '../../../domain/base/fields.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { needsRead, type NoValue, type StoredValue } from '../../../domain/base/stored-value.ts';
import type { Format } from '../../../wire/encoding/codec.ts';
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
}

export type InstanceChange = EventOf<
  'task.saved' | 'task.suspended' | 'task.retried' | 'task.completed' | 'task.failed' | 'task.cancelled'
>;

const changeTypes: ReadonlySet<string> = new Set<InstanceChange['type']>([
  'task.saved',
  'task.suspended',
  'task.retried',
  'task.completed',
  'task.failed',
  'task.cancelled',
]);

export function isChange(event: LedgerEvent): event is InstanceChange {
  return changeTypes.has(event.type);
}

/** The snapshot with the state and result of a cold task. Call it in `cold.complete`. */
export function withMoved(
  snapshot: StoredInstanceRecord,
  { tasks }: FleetState,
  cold: ColdReader,
): StoredInstanceRecord {
  const { state, result, ...rest } = snapshot;
  if (!needsRead(state) && !needsRead(result)) return snapshot;
  const kept = tasks.get(snapshot.id as TaskId);
  const task = kept === undefined ? undefined : cold.whole(kept);
  return {
    ...rest,
    ...given({
      state: needsRead(state) ? stateOf(task) : state,
      result: needsRead(result) ? task?.result : result,
    }),
  };
}

export function encodedSnapshot(format: Format, snapshot: StoredInstanceRecord): InstanceRecord {
  const { state, result } = snapshot;
  return {
    ...snapshot,
    ...(state !== undefined && { state: encodedFor(format, state) }),
    ...(result !== undefined && { result: encodedFor(format, result) }),
    ...given({ largeState: largeIn(state), largeResult: largeIn(result) }),
  };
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
    ...given({ state: stateOf(task) }),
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
  // An edit comes only with a suspension, so it is the task's last save in its entry.
  const stored = logged?.copies === undefined ? logged?.value : stateOf(task);
  const state = stored ?? saved?.state ?? stateOf(task);
  const common = { id: event.id, sequence, unread: task?.durable?.mailbox.size ?? 0, ...given({ state }) };
  switch (event.type) {
    case 'task.saved':
      return stored === undefined && event.read === undefined ? null : { ...common, status: 'running' };
    case 'task.suspended':
      return saved === undefined ? null : { ...common, status: 'suspended' };
    case 'task.retried':
      return { ...common, status: 'pending' };
    case 'task.completed':
      return { ...common, status: 'completed', result: event.result };
    case 'task.failed':
      return { ...common, status: 'failed', error: event.error };
    case 'task.cancelled':
      return { ...common, status: 'cancelled' };
  }
}
