/**
 * A client's waits for the snapshots of an instance. They need no code of its machine, so the SDK, the HTTP server and the command
 * share them. Each is a long poll of the leader, which is repeated through elections and outages.
 */
import { explainOlderPoll } from '../../compat/older-leader.ts';
import { errorText } from '../../domain/base/error-text.ts';
import { ConclaveError, problemOf } from '../../domain/base/errors.ts';
import { endStatuses, isOneOf } from '../../domain/base/statuses.ts';
import type { Bus, Clock, Subscription, TimerHandle } from '../../ports.ts';
import {
  isLast,
  isReadableState,
  type MessageDelivery,
  type InstancePoll,
  type SnapshotBatch,
  type InstanceRecord,
} from '../../wire/messages/instances.ts';
import type { RequestBody, Sendable } from '../../wire/operations.ts';
import type { ReceiptView } from '../../wire/messages/send.ts';
import type { AskOptions, Caller } from './caller.ts';
import { isFinal } from './pending-results.ts';
import { plainAwait } from './awaiter.ts';
import type { InstanceHistoryQuery, InstanceHistory } from '../../wire/messages/instance-history.ts';
import { withLargeState, type ValueReader } from './large-values.ts';
import { receivedValue } from '../../wire/encoding/json-text.ts';

/** What a poll needs of a connection. */
export interface Polling {
  readonly caller: Caller;
  readonly bus: Pick<Bus, 'onStatus'>;
  readonly clock: Clock;
}

const POLL_WAIT_MS = 5_000;
/** Delay after a failed poll. */
const RETRY_MS = 1_000;
const asking: AskOptions = { timeoutMs: 60_000, heldMs: POLL_WAIT_MS, wait: plainAwait };

/** The receipt of a message whose sender waits for the snapshot. */
export interface Followed extends Pick<ReceiptView, 'id' | 'number'> {
  readonly firstPoll?: Promise<MessageDelivery | null> | undefined;
}

/** Asks what becomes of the message that has just been sent with this request key. Resolves with null after any error. */
export function pollForSent(caller: Pick<Caller, 'call'>, key: string): Promise<MessageDelivery | null> {
  return caller.call('instancePoll', { sent: key, waitMs: POLL_WAIT_MS }, asking).then(
    (reply: unknown) => reply as MessageDelivery,
    () => null,
  );
}

/**
 * Resolves with the first snapshot that includes the message, decoded. Throws `ALREADY_ENDED` if the instance has ended or failed
 * without it, `INVALID` if it was dropped, `CONFLICT` if the task is no instance, or the signal's reason.
 */
export async function untilTaken(
  client: Polling,
  { id, number, firstPoll }: Followed,
  signal?: AbortSignal,
): Promise<InstanceRecord> {
  let latest: MessageDelivery = { id, number, status: 'waiting' };
  signal?.throwIfAborted();
  await new Promise<void>((resolve, reject) => {
    const end = (settle: () => void): void => {
      poll.close();
      signal?.removeEventListener('abort', onAbort);
      settle();
    };
    const onAbort = (): void => end(() => reject(signal?.reason as Error));
    const poll = repeatPoll<MessageDelivery>(client, {
      firstPoll,
      query: () => ({ id: latest.id, message: latest.number }),
      onReply: (delivery) => {
        latest = delivery;
        if (delivery.status !== 'waiting') end(resolve);
      },
      onError: (error) => end(() => reject(error)),
    });
    signal?.addEventListener('abort', onAbort);
  });
  return snapshotIn(latest);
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
  if (!isReadableState(taken.state))
    throw new ConclaveError(
      'CONFLICT',
      `task ${id} has read message ${number}, but is no instance of a statechart`,
    );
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
  client: Polling,
  first: Pick<InstancePoll, 'id' | 'type' | 'name'>,
  { onSnapshot, onEnd }: SnapshotListener,
): Subscription {
  let address = first;
  let after: string | undefined;
  let last: InstanceRecord | undefined;
  let isOpen = true;
  const close = (): void => {
    isOpen = false;
    poll.close();
  };
  const give = (snapshot: InstanceRecord): void => {
    const { id, status, state } = snapshot;
    [address, last] = [{ id }, snapshot];
    if (state !== undefined || isOneOf(endStatuses, status)) onSnapshot(decoded(snapshot));
    if (!isOpen || !isLast(snapshot)) return;
    close();
    onEnd();
  };
  const poll = repeatPoll<SnapshotBatch>(client, {
    query: (isAfterOutage) => ({ ...address, after: (after = isAfterOutage ? undefined : after) }),
    onReply: ({ snapshots, isCurrent, cursor }) => {
      after = cursor;
      for (const each of snapshots) if (isOpen && !(isCurrent && isSame(last, each))) give(each);
    },
    onError: onEnd,
  });
  return { close };
}

/** The statuses of an open task change without a new snapshot. */
function isSame(last: InstanceRecord | undefined, next: InstanceRecord): boolean {
  const endOf = ({ status }: InstanceRecord): string | null => (isOneOf(endStatuses, status) ? status : null);
  return last !== undefined && last.state === next.state && endOf(last) === endOf(next);
}

/** Parses the values of a snapshot that has them in their stored form. */
export function decoded(snapshot: InstanceRecord): InstanceRecord {
  return { ...snapshot, state: receivedValue(snapshot.state), result: receivedValue(snapshot.result) };
}

/** One page of an instance's history. */
export function readHistory(caller: Caller, query: Sendable<InstanceHistoryQuery>): Promise<InstanceHistory> {
  return caller.call('instanceHistory', { ...query, history: true }).catch((error: unknown) => {
    const isOlder = error instanceof ConclaveError && error.fields.some(({ field }) => field === 'history');
    if (!isOlder) throw error;
    throw new ConclaveError(
      'CONFLICT',
      'the leader runs release 0.3.0, which keeps no history: upgrade every electable agent',
    );
  });
}

/** The reply to a poll with the texts of its large values. */
function withLargeStates(
  caller: Caller,
  reply: Partial<SnapshotBatch & MessageDelivery>,
): object | Promise<object> {
  const { snapshot, snapshots = snapshot === undefined ? [] : [snapshot] } = reply;
  if (snapshots.every(({ largeState, largeResult }) => (largeState ?? largeResult) === undefined))
    return reply;
  const reader: ValueReader = { readValue: (address) => caller.readValue(address, {}, asking) };
  return Promise.all(snapshots.map((each) => withLargeState(reader, each))).then(
    (whole) => (snapshot === undefined ? { ...reply, snapshots: whole } : { ...reply, snapshot: whole[0] }),
    (error: unknown) => {
      // The next poll gets the state that has replaced it.
      const { code, message } = problemOf(error);
      throw code === 'CONFLICT' ? new ConclaveError('TIMEOUT', message) : error;
    },
  );
}

interface Poller<Reply> {
  /** A poll that is already under way. It resolves with null if it has failed. */
  readonly firstPoll?: Promise<Reply | null> | undefined;
  readonly query: (isAfterOutage: boolean) => Omit<RequestBody<'instancePoll'>, 'waitMs'>;
  readonly onReply: (reply: Reply) => void;
  /** Gets an error that no retry can mend. The polling has ended. */
  readonly onError: (error: ConclaveError) => void;
}

/** Polls until it is closed. A reconnect starts a new poll at once, since the reply to the open one may be lost. */
function repeatPoll<Reply>({ caller, bus, clock }: Polling, poller: Poller<Reply>): Subscription {
  /** Counts the polls. The reply to any but the latest is ignored. */
  let latest = 0;
  let pause: TimerHandle | null = null;
  const abandon = (): number => {
    if (pause !== null) clock.clearTimeout(pause);
    pause = null;
    return (latest += 1);
  };
  const close = (): void => {
    abandon();
    statuses.close();
  };
  const ask = (isAfterOutage: boolean, begun?: Promise<unknown>): void => {
    const own = abandon();
    const replied =
      begun ?? caller.call('instancePoll', { ...poller.query(isAfterOutage), waitMs: POLL_WAIT_MS }, asking);
    replied
      .then((reply) => reply && withLargeStates(caller, reply))
      .then(
        (reply) => {
          if (own === latest && reply !== null) poller.onReply(reply as Reply);
          if (own === latest) ask(false);
        },
        (error: unknown) => {
          if (own !== latest) return;
          if (isFinal(error)) {
            close();
            poller.onError(explainOlderPoll(error) as ConclaveError);
          } else pause = clock.setTimeout(() => ask(true), RETRY_MS);
        },
      );
  };
  const statuses = bus.onStatus((status) => {
    if (status === 'online') ask(true);
  });
  ask(false, poller.firstPoll);
  return { close };
}
