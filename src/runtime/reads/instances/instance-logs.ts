/**
 * The recent snapshots of the instances that somebody watches, for the leader and for HTTP servers. The state has only the latest
 * snapshot, so a reader that must see each one follows a log with a cursor, and has no buffer of its own. A reader that falls behind
 * the log continues with the current snapshot. An event of any other task costs one lookup.
 */
import type { WorkflowState } from '../../../domain/workflows/workflow-state.ts';
import { latestNamed, nameKeyOf } from '../../../domain/workflows/names.ts';
import { ConclaveError, invalidField } from '../../../domain/base/errors.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { isEnded, type FleetState, type Task } from '../../../domain/base/state.ts';
import { endStatuses, isOneOf } from '../../../domain/base/statuses.ts';
import { isLargeValue, isStub, type JsonText, type StoredValue } from '../../../domain/base/stored-value.ts';
import { noTask } from '../../../domain/tasks/missing-task.ts';
import { firstEntry } from '../../../lib/first-entry.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { partitionPoint } from '../../../lib/partition-point.ts';
import type { Clock } from '../../../ports.ts';
import type { MessageDelivery } from '../../../wire/messages/instances.ts';
import {
  isChange,
  snapshotAfter,
  snapshotBytes,
  snapshotOf,
  stateOf,
  type InstanceChange,
  type StoredInstanceRecord,
} from './instance-records.ts';
import { KeptTasks } from '../../values/kept-tasks.ts';
import { isCold } from '../../../domain/base/cold-tasks.ts';

/** How long a snapshot stays in its log. */
const SNAPSHOTS_KEPT_MS = 30_000;
/** All logs together. The oldest snapshots go first. */
const KEPT_BYTES_MAX = 67_108_864;

export type InstanceAddress = { readonly id: string } | { readonly type: string; readonly name: string };

/** The snapshots that a reader has not seen, with values in their stored form. */
interface Unseen {
  readonly snapshots: readonly StoredInstanceRecord[];
  /** The log did not reach back to the reader's position, so the list has at most the current snapshot. */
  readonly isCurrent: boolean;
  /** The reader's next position. */
  readonly position: number;
}

export interface StoredDelivery extends Omit<MessageDelivery, 'snapshot'> {
  readonly snapshot?: StoredInstanceRecord;
}

/** One reader's hold on a log. */
export interface InstanceWatch {
  /** Equal for all watches of one log. */
  readonly key: object;
  /** Another hold on the log, without a listener. */
  copy(): InstanceWatch;
  /** At least one snapshot, if there is any, and more while they fit. Throws `NOT_FOUND` if there can be no more. */
  after(position: number | null, bytesMax: number): Unseen;
  /** Throws `NOT_FOUND`, or `INVALID` if the task never had this message. */
  deliveryOf(number: number): StoredDelivery;
  close(): void;
}

interface Logged {
  /** Grows over all logs. */
  readonly position: number;
  readonly snapshot: StoredInstanceRecord;
  readonly bytes: number;
  /** Numbers of the messages that left the mailbox with it. */
  readonly read: readonly number[];
  readonly skipped: readonly number[];
}

interface Log {
  /** The task's id or, until a task has the name, the name's key. */
  address: string;
  hasTask: boolean;
  /** The log has every snapshot after this position. */
  from: number;
  readonly entries: Logged[];
  readonly listeners: Set<{ readonly onChange: () => void }>;
}

export class InstanceLogs {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #state: () => FleetState;
  readonly #kept: KeptTasks;
  readonly #byTask = new Map<string, Log>();
  /** By `nameKeyOf`: the logs of names that no task has yet. */
  readonly #byName = new Map<string, Log>();
  /** By position: the log of each snapshot, oldest first. */
  readonly #ages = new Map<number, { readonly log: Log; readonly at: number }>();
  readonly #changed = new Set<Log>();
  #position = 0;
  #bytes = 0;

  /** A watch of an archived instance must be opened and read in `cold.complete`. */
  constructor(clock: Pick<Clock, 'now'>, state: () => FleetState, kept = new KeptTasks(state)) {
    this.#kept = kept;
    this.#clock = clock;
    this.#state = state;
  }

  /** Keeps the instance's log until the watch is closed. A name without a task stands for the next task that gets it. Throws `NOT_FOUND` for an id. */
  watch(address: InstanceAddress, onChange: () => void): InstanceWatch {
    if ('id' in address && !this.#byTask.has(address.id)) this.#taskOf(address.id);
    const id = 'id' in address ? address.id : this.#kept.named(address.type, address.name)?.spec.id;
    const key = 'id' in address ? address.id : (id ?? nameKeyOf(address.type, address.name));
    const hasTask = id !== undefined;
    const log = getOrMake(hasTask ? this.#byTask : this.#byName, key, (): Log => ({
      address: key,
      hasTask,
      from: (this.#position += 1),
      entries: [],
      listeners: new Set(),
    }));
    this.#trim();
    return this.#watchOf(log, onChange);
  }

  #watchOf(log: Log, onChange: () => void): InstanceWatch {
    const listener = { onChange };
    log.listeners.add(listener);
    return {
      key: log,
      copy: () => this.#watchOf(log, () => undefined),
      after: (position, bytesMax) => this.#after(log, position, bytesMax),
      deliveryOf: (number) => this.#deliveryOf(log, number),
      close: () => {
        if (!log.listeners.delete(listener) || log.listeners.size > 0) return;
        (log.hasTask ? this.#byTask : this.#byName).delete(log.address);
        this.#clear(log);
      },
    };
  }

  /** An applied event. Call `flush` when its decision or entry is complete. */
  observe(event: LedgerEvent): void {
    if (this.#byTask.size + this.#byName.size === 0) return;
    if (event.type === 'task.submitted') {
      const { id, type, options } = event.task;
      if (options?.name !== undefined) this.#found(nameKeyOf(type, options.name), id);
    } else if (event.type === 'tasks.dropped') {
      for (const log of event.ids.flatMap((id) => this.#byTask.get(id) ?? [])) this.#changed.add(log);
    } else if (isChange(event)) {
      const log = this.#byTask.get(event.id);
      if (log !== undefined) this.#record(log, event);
    }
  }

  /** Tells the watchers of the logs that have changed. */
  flush(): void {
    if (this.#changed.size === 0) return;
    const logs = [...this.#changed];
    this.#changed.clear();
    for (const { listeners } of logs) for (const { onChange } of [...listeners]) onChange();
    this.#trim();
  }

  /** The state was replaced, and events were missed. */
  restart(): void {
    for (const key of this.#byName.keys()) {
      const record = this.#state().names.get(key);
      if (record !== undefined) this.#found(key, record.latest);
    }
    for (const log of this.#byTask.values()) {
      this.#clear(log);
      log.from = this.#position += 1;
      this.#changed.add(log);
    }
    this.flush();
  }

  #found(key: string, id: TaskId): void {
    const log = this.#byName.get(key);
    if (log === undefined) return;
    this.#byName.delete(key);
    this.#byTask.set(id, Object.assign(log, { address: id, hasTask: true }));
  }

  #record(log: Log, event: InstanceChange): void {
    const { sequence } = this.#state();
    const last = log.entries.at(-1);
    // A save and the suspension or end that follows it are one snapshot.
    const saved =
      last?.snapshot.sequence === sequence && last.snapshot.status === 'running' ? last : undefined;
    const snapshot = snapshotAfter(event, this.#state(), saved?.snapshot);
    if (snapshot === null) return;
    if (saved !== undefined) this.#forget(log.entries.splice(-1));
    const position = (this.#position += 1);
    const bytes = snapshotBytes(snapshot);
    log.entries.push({
      position,
      snapshot,
      bytes,
      read: [...(saved?.read ?? []), ...(event.type === 'task.saved' ? (event.read ?? []) : [])],
      skipped:
        event.type === 'task.retried'
          ? (event.dropped ?? [])
          : event.type === 'task.callDropped'
            ? [event.call]
            : [],
    });
    this.#bytes += bytes;
    this.#ages.set(position, { log, at: this.#clock.now() });
    this.#changed.add(log);
  }

  #after(log: Log, position: number | null, bytesMax: number): Unseen {
    const { entries } = log;
    const isCurrent = position === null || position < log.from;
    const isSeen = (i: number): boolean => isCurrent || (entries[i] as Logged).position <= position;
    const first = partitionPoint(0, entries.length, isSeen);
    const unseen: Logged[] = [];
    for (let [i, bytes] = [first, 0]; i < entries.length; i += 1) {
      const entry = entries[i] as Logged;
      const { state } = entry.snapshot;
      bytes += entry.bytes + fetchedBytes(state);
      if (bytes > bytesMax && unseen.length > 0) break;
      unseen.push(entry);
    }
    const last = unseen.at(-1);
    if (last !== undefined)
      return { snapshots: unseen.map(({ snapshot }) => snapshot), isCurrent, position: last.position };
    // A cold task still exists, and needs a read only if it is to be shown.
    const isNeeded = log.hasTask && (isCurrent || !isCold(this.#state(), log.address));
    const task = isNeeded ? this.#taskOf(log.address) : undefined;
    const isShown = isCurrent && task !== undefined && (isEnded(task) || stateOf(task) !== undefined);
    return {
      snapshots: isShown ? [snapshotOf(task, this.#state())] : [],
      isCurrent,
      position: this.#position,
    };
  }

  #deliveryOf(log: Log, number: number): StoredDelivery {
    const id = log.address;
    const kept = this.#kept.exact(id);
    if (kept?.durable?.mailbox.has(number) === true)
      return isEnded(kept)
        ? { id, number, status: 'unread', snapshot: snapshotOf(kept, this.#state()) }
        : { id, number, status: 'waiting' };
    const entry = log.entries.findLast(
      ({ read, skipped }) => read.includes(number) || skipped.includes(number),
    );
    if (entry?.read.includes(number) === true)
      return { id, number, status: 'read', snapshot: entry.snapshot };
    if (entry !== undefined) return { id, number, status: 'skipped' };
    const last = log.entries.at(-1)?.snapshot;
    if (kept === undefined && last !== undefined && isOneOf(endStatuses, last.status))
      return { id, number, status: 'unread', snapshot: last };
    const task = this.#taskOf(id);
    const { spec, durable } = task;
    if (durable === undefined || number > durable.numbered)
      throw invalidField('message', `is not the number of a message of task ${id}`);
    const passed = numberInNext(durable, number, log);
    if (passed === null) return { id, number, status: 'read', snapshot: snapshotOf(task, this.#state()) };
    const [type, name] = [spec.type, spec.options?.name ?? ''];
    const next = latestNamed(this.#state(), type, name) ?? this.#kept.archived({ type, name });
    if (next === undefined || next.spec.id === id)
      return { id, number, status: 'unread', snapshot: snapshotOf(task, this.#state()) };
    return { id: next.spec.id, number: passed, status: 'waiting' };
  }

  #taskOf(id: string): Task {
    const task = this.#kept.exact(id);
    if (task === undefined) throw new ConclaveError('NOT_FOUND', noTask(id, this.#state()));
    return task;
  }

  #trim(): void {
    const since = this.#clock.now() - SNAPSHOTS_KEPT_MS;
    for (;;) {
      const [position, oldest] = firstEntry(this.#ages) ?? [0];
      if (oldest === undefined || (oldest.at > since && this.#bytes <= KEPT_BYTES_MAX)) return;
      oldest.log.from = position;
      this.#forget([oldest.log.entries.shift() as Logged]);
    }
  }

  #clear(log: Log): void {
    this.#forget(log.entries.splice(0));
  }

  #forget(entries: readonly Logged[]): void {
    for (const { position, bytes } of entries) {
      this.#ages.delete(position);
      this.#bytes -= bytes;
    }
  }
}

/**
 * The number that a message has in the next task of the name, or null if it was read instead. An instance reads in order, so those
 * that it passed on are the last ones that have left its mailbox, apart from the messages of late actors, which the log shows as read.
 */
function numberInNext(
  { mailbox, numbered, passedOn }: WorkflowState,
  number: number,
  log: Log,
): number | null {
  if (passedOn === 0) return null;
  const notPassedOn = new Set([...mailbox.keys(), ...log.entries.flatMap(({ read }) => read)]);
  const laterGone = numbered - number - [...notPassedOn].filter((each) => each > number).length;
  return laterGone < passedOn ? passedOn - laterGone : null;
}

/** What a reader gets of a state beyond the form that the log has. */
function fetchedBytes(state: StoredValue | undefined): number {
  if (isLargeValue(state) || isStub(state)) return state.bytes;
  state satisfies JsonText | undefined;
  return 0;
}
