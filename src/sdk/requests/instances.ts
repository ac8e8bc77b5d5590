/**
 * A client's waits for the snapshots of an instance. They need no code of its machine, so the SDK, the HTTP server and the command
 * share them. They go into the client's session, or are long polls if the leader has refused that.
 */
import { errorText } from '../../domain/base/error-text.ts';
import { ConclaveError, problemOf } from '../../domain/base/errors.ts';
import { endStatuses, isOneOf } from '../../domain/base/statuses.ts';
import type { Clock, Subscription } from '../../ports.ts';
import {
  isLast,
  isReadableState,
  type EventBatch,
  type MessageDelivery,
  type InstancePoll,
  type SnapshotBatch,
  type InstanceRecord,
} from '../../wire/messages/instances.ts';
import type { Sendable } from '../../wire/operations.ts';
import type { ReceiptView } from '../../wire/messages/send.ts';
import type { AskOptions, Caller } from './caller.ts';
import { untilAborted } from '../../lib/until-aborted.ts';
import { plainAwait } from './awaiter.ts';
import type { AskedWait, Waits } from './waits.ts';
import type { InstanceHistoryQuery, InstanceHistory } from '../../wire/messages/instance-history.ts';
import { withLargeState, type ValueReader } from './large-values.ts';
import { receivedValue } from '../../wire/encoding/json-text.ts';

/** What a wait for an instance needs of a connection. */
export interface InstanceConnection {
  readonly caller: Caller;
  readonly clock: Clock;
  readonly waits: Waits<'instanceWaits'>;
}

const POLL_WAIT_MS = 5_000;
/** Delay after a failed request. */
const RETRY_MS = 1_000;
const asking: AskOptions = { timeoutMs: 60_000, heldMs: POLL_WAIT_MS, wait: plainAwait };

/** The receipt of a message whose sender waits for the snapshot. */
export interface Followed extends Pick<ReceiptView, 'id' | 'number'> {
  /** The wait that left together with the message. Its result is null after any error. */
  readonly earlyWait?: AskedWait<MessageDelivery> | undefined;
}

export interface TakenRecord extends InstanceRecord {
  /** The number that the message has in this task, to which an earlier one of the name may have passed it. */
  readonly number: number;
}

/** Unlike other conflicts, this is no refusal: the task has the message. */
export class NoInstance extends ConclaveError {
  constructor(id: string, number: number) {
    super('CONFLICT', `task ${id} has read message ${number}, but is no instance of a statechart`);
  }
}

/**
 * Resolves with the first snapshot that includes the message, decoded. Throws `ALREADY_ENDED` if the instance has ended or failed
 * without it, `INVALID` if it was dropped, `CONFLICT` if the task is no instance, `NOT_FOUND` after a restore, or the signal's reason.
 */
export async function untilTaken(
  client: InstanceConnection,
  { id, number, earlyWait }: Followed,
  signal?: AbortSignal,
): Promise<TakenRecord> {
  const { seen } = client.caller;
  const { restores } = seen;
  // After a restore, another message may have the number.
  const checkLedger = (): void => {
    if (seen.restores !== restores)
      throw new ConclaveError(
        'NOT_FOUND',
        `the fleet was restored from a backup, which may lack message ${number} of task ${id}`,
      );
  };
  let early = earlyWait && (await untilAborted(earlyWait.result, signal, () => earlyWait.close()));
  if (early && hasLargeValues(early)) early = await withLargeStates(client.caller, early).catch(() => null);
  let latest: MessageDelivery = early ?? { id, number, status: 'waiting' };
  const query: Query = () => {
    checkLedger();
    return { id: latest.id, message: latest.number };
  };
  while (latest.status === 'waiting') latest = await nextResult<MessageDelivery>(client, query, signal);
  checkLedger();
  return Object.assign(snapshotIn(latest), { number: latest.number });
}

function snapshotIn({ id, number, status, snapshot }: MessageDelivery): InstanceRecord {
  const event = `message ${number} of task ${id}`;
  if (snapshot === undefined) throw new ConclaveError('ALREADY_ENDED', `${event} was skipped by a retry`);
  const { error } = snapshot;
  if (status === 'unread') {
    const text =
      error === undefined
        ? `task ${id} is ${snapshot.status}, and has not taken message ${number}`
        : `task ${id} has failed, and keeps message ${number} for its retry: ${errorText(error)}`;
    throw new ConclaveError('ALREADY_ENDED', text, { cause: error });
  }
  const taken = decoded(snapshot);
  if (!isReadableState(taken.state)) throw new NoInstance(id, number);
  const dropped = taken.state.dropped?.find((each) => each.number === number);
  if (dropped !== undefined) throw new ConclaveError('INVALID', `${event} was dropped: ${dropped.reason}`);
  return taken;
}

interface SnapshotListener {
  /** Gets each snapshot, decoded. Only that of an ended task can lack a state. */
  readonly onSnapshot: (snapshot: InstanceRecord) => void;
  /** The last call: the instance has completed or was cancelled, or else the error says why it cannot be followed. */
  readonly onEnd: (error?: ConclaveError) => void;
}

/** Gives the current snapshot and each later one. A name without a task stands for the next task that gets it. */
export function followSnapshots(
  client: InstanceConnection,
  first: Pick<InstancePoll, 'id' | 'type' | 'name'>,
  { onSnapshot, onEnd }: SnapshotListener,
): Subscription {
  let address = first;
  let after: string | undefined;
  let last: InstanceRecord | undefined;
  const stop = new AbortController();
  const close = (): void => stop.abort();
  const isOpen = (): boolean => !stop.signal.aborted;
  const give = (snapshot: InstanceRecord): void => {
    const { id, status, state } = snapshot;
    [address, last] = [{ id }, snapshot];
    if (state !== undefined || isOneOf(endStatuses, status)) onSnapshot(decoded(snapshot));
    if (!isOpen() || !isLast(snapshot)) return;
    close();
    onEnd();
  };
  // After a failure, the next snapshot may be one whose large state has been replaced, so the current one takes its place.
  const query: Query = (hasFailed) => ({ ...address, after: hasFailed ? undefined : after });
  const follow = async (): Promise<void> => {
    while (isOpen()) {
      const { snapshots, isCurrent, cursor } = await nextResult<SnapshotBatch>(client, query, stop.signal);
      after = cursor;
      for (const each of snapshots) if (isOpen() && !(isCurrent && isSame(last, each))) give(each);
    }
  };
  follow().catch((error: unknown) => {
    if (isOpen()) onEnd(error as ConclaveError);
  });
  return { close };
}

type ActorAddress = Required<Pick<InstancePoll, 'type' | 'name'>>;

/** The id from which the actor's later events follow. It tries for as long as any other request. */
export async function latestEventId(caller: Caller, actor: ActorAddress): Promise<string> {
  const batch = await caller.call(
    'instancePoll',
    { ...actor, events: true, waitMs: 0 },
    { wait: plainAwait },
  );
  return (batch as EventBatch).cursor;
}

/** The actor's next events. After a long poll, there may be none. */
export function nextEvents(
  client: InstanceConnection,
  asked: ActorAddress & { readonly after: string },
  signal: AbortSignal,
): Promise<EventBatch> {
  return nextResult<EventBatch>(client, () => ({ ...asked, events: true }), signal);
}

/** The statuses of an open task change without a new snapshot. */
function isSame(last: InstanceRecord | undefined, next: InstanceRecord): boolean {
  const endOf = ({ status }: InstanceRecord): string | null => (isOneOf(endStatuses, status) ? status : null);
  return last !== undefined && last.state === next.state && endOf(last) === endOf(next);
}

/** Parses the values of a snapshot that has them in their stored form. */
export function decoded(snapshot: InstanceRecord): InstanceRecord {
  const values = { state: receivedValue(snapshot.state), result: receivedValue(snapshot.result) };
  return { ...snapshot, ...values };
}

/** One page of an instance's history. */
export function readHistory(caller: Caller, query: Sendable<InstanceHistoryQuery>): Promise<InstanceHistory> {
  return caller.call('instanceHistory', { ...query, history: true });
}

type SnapshotResult = Partial<SnapshotBatch & MessageDelivery>;
type Query = (hasFailed: boolean) => Sendable<Omit<InstancePoll, 'waitMs'>>;

/** The result of one wait, with its large values. That of a long poll may say that nothing has happened. */
function nextResult<Result extends SnapshotResult>(
  { caller, clock, waits }: InstanceConnection,
  query: Query,
  signal: AbortSignal | undefined,
): Promise<Result> {
  const poll = (asked: ReturnType<Query>): Promise<unknown> =>
    caller.call('instancePoll', { ...asked, waitMs: POLL_WAIT_MS }, asking);
  return persistently(clock, signal, async (hasFailed) => {
    const result =
      (await waits.until<Result>(query(hasFailed), signal)) ??
      ((await untilAborted(poll(query(hasFailed)), signal)) as Result);
    return hasLargeValues(result) ? untilAborted(withLargeStates(caller, result), signal) : result;
  });
}

/** Repeats `ask` until it succeeds, throws an error that no retry can mend, or the signal is aborted. */
export async function persistently<T>(
  clock: Clock,
  signal: AbortSignal | undefined,
  ask: (hasFailed: boolean) => Promise<T>,
): Promise<T> {
  for (let hasFailed = false; ; hasFailed = true) {
    signal?.throwIfAborted();
    try {
      return await ask(hasFailed);
    } catch (error) {
      if (!(error instanceof ConclaveError && error.isRetryable) || signal?.aborted === true) throw error;
    }
    await new Promise<void>((resolve) => {
      clock.setTimeout(resolve, RETRY_MS);
    });
  }
}

function snapshotsIn({ snapshot, snapshots = [] }: SnapshotResult): readonly InstanceRecord[] {
  return snapshot === undefined ? snapshots : [snapshot];
}

function hasLargeValues(result: SnapshotResult): boolean {
  return snapshotsIn(result).some(({ largeState, largeResult }) => (largeState ?? largeResult) !== undefined);
}

/** The result with the texts of its large values. */
async function withLargeStates<Result extends SnapshotResult>(
  caller: Caller,
  result: Result,
): Promise<Result> {
  const reader: ValueReader = { readValue: (address) => caller.readValue(address, {}, asking) };
  try {
    const whole = await Promise.all(snapshotsIn(result).map((each) => withLargeState(reader, each)));
    return result.snapshot === undefined
      ? { ...result, snapshots: whole }
      : { ...result, snapshot: whole[0] };
  } catch (error) {
    // The next wait gets the state that has replaced it.
    const { code, message } = problemOf(error);
    throw code === 'CONFLICT' ? new ConclaveError('TIMEOUT', message) : error;
  }
}
