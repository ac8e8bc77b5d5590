/**
 * Waits for an instance: a subscriber's for the next snapshots, a sender's for the first that includes its message, and those of
 * `state-waits.ts` and `event-waits.ts`. They follow the speculative state, and get their results by the time that an entry is sealed.
 */
import {
  ConclaveError,
  invalidField,
  invalidFields,
  problem,
  problemOf,
} from '../../../domain/base/errors.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { MessageReceipt } from '../../../domain/base/request-fields.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { bytesToRead } from '../../../domain/base/stored-value.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Clock, Subscription } from '../../../ports.ts';
import type { InstanceRecord, MessageDelivery, SnapshotBatch } from '../../../wire/messages/instances.ts';
import type { InstanceWait } from '../../../wire/messages/waits.ts';
import { Timeout } from '../../messaging/timeout.ts';
import {
  InstanceLogs,
  type InstanceAddress,
  type InstanceWatch,
} from '../../reads/instances/instance-logs.ts';
import {
  encodedSnapshot,
  snapshotBytes,
  withMoved,
  type StoredInstanceRecord,
} from '../../reads/instances/instance-records.ts';
import { wrongAddress } from '../../reads/views/workflow-views.ts';
import type { ColdReader } from '../../values/cold-reader.ts';
import type { Limit } from '../requests/fitting.ts';
import { EventWatches } from '../../reads/instances/event-watches.ts';
import { watchEvents } from './event-waits.ts';
import { StateWaits } from './state-waits.ts';
import type { Waiter, WaitResult, Watching } from './waiter.ts';
import { termText } from '../../../wire/messages/term-change.ts';
import type { KeptTasks } from '../../values/kept-tasks.ts';

interface OpenInstanceWait extends Subscription {
  /** Ends a wait for snapshots now, with a result that may say that nothing has happened. */
  readonly expire?: () => void;
}

/** Returns the result, or null to go on waiting. With `isLast` there must be a result. */
type Look = (watch: InstanceWatch, isLast: boolean) => WaitResult | null;

/** Open waits and leases together. */
const WATCHES_MAX = 100_000;
/** How long a log is kept for a client that is about to ask. */
const LEASE_MS = 10_000;
const SWEEP_MS = 1_000;
/** Share of a message that a list of snapshots may fill, since encoding can lengthen their values. */
const REPLY_SHARE = 1 / 6;
/** A result without its snapshots. */
const RESULT_BYTES = 100;
const notSent = problem('NOT_FOUND', 'no message was sent with this request key');

export class InstanceWaits {
  readonly #clock: Clock;
  readonly #state: FleetState;
  /** Begins each cursor, whose position only this leader knows. */
  readonly #term: string;
  readonly #logs: InstanceLogs;
  readonly #states: StateWaits;
  readonly #events: EventWatches;
  #watching = 0;
  /** By the key of their log. `until` is monotonic time. */
  readonly #leases = new Map<object, { until: number; readonly watch: InstanceWatch }>();
  readonly #sweep: Timeout;
  /** The messages whose senders have begun to wait before they had the receipt. They need no lease. */
  readonly #awaited = new WeakSet<MessageReceipt>();

  constructor(clock: Clock, state: FleetState, term: number, kept: KeptTasks) {
    this.#clock = clock;
    this.#state = state;
    this.#term = termText({ term, startedAt: state.leaderSince });
    this.#logs = new InstanceLogs(clock, () => state, kept);
    this.#states = new StateWaits(clock, state, kept);
    this.#events = new EventWatches(() => state);
    this.#sweep = new Timeout(clock);
  }

  /** Throws `INVALID`, `NOT_FOUND` or `LIMIT_REACHED`. Call it in `cold.complete`. */
  open(wait: InstanceWait, waiter: Waiter, limit: Limit): OpenInstanceWait {
    checkFields(wait);
    if (this.#isFull)
      throw new ConclaveError('LIMIT_REACHED', 'too many clients are waiting for instances; retry later');
    const { id, type = '', name = '', message = 0, sent, index = 0, states, since = Infinity } = wait;
    if (wait.events === true) {
      const parts = {
        state: this.#state,
        watches: this.#events,
        lengthMax: limit.answerBytesMax * REPLY_SHARE,
      };
      return this.#hold(waiter, (onChange) => watchEvents(parts, wait, onChange));
    }
    if (states !== undefined) return this.#states.open(id as TaskId, { states, message, since }, waiter);
    if (sent !== undefined)
      return this.#untilSentIsRead(this.#state.requests.get(sent)?.receipts?.[index], waiter);
    if (id !== undefined && message > 0) return this.#untilRead({ id, number: message }, waiter);
    return this.#watch(
      id === undefined ? { type, name } : { id },
      waiter,
      this.#nextSnapshots(wait, waiter, limit),
    );
  }

  /** Keeps the snapshots of a message's recipient until the sender asks for them. */
  follow(receipt: MessageReceipt): void {
    if (!this.#awaited.has(receipt)) this.#leaseTask(receipt.id);
  }

  /** An applied event. Call `flush` when its entry is sealed. */
  observe(event: LedgerEvent): void {
    this.#logs.observe(event);
    this.#states.observe(event);
    this.#events.observe(event);
  }

  flush(): void {
    this.#logs.flush();
    this.#events.flush();
  }

  stop(): void {
    this.#sweep.clear();
  }

  get #isFull(): boolean {
    return this.#watching + this.#states.size + this.#leases.size >= WATCHES_MAX;
  }

  #nextSnapshots({ after = '' }: InstanceWait, waiter: Waiter, { answerBytesMax }: Limit): Look {
    const [term, text] = after.split('.');
    let position = term === this.#term && /^\d+$/.test(text ?? '') ? Number(text) : null;
    return (watch, isLast) => {
      const { snapshots, isCurrent, position: next } = watch.after(position, answerBytesMax * REPLY_SHARE);
      position = next;
      if (snapshots.length === 0 && !isLast) return null;
      // The subscriber will ask again, and must miss nothing until then.
      this.#lease(watch);
      const cursor = `${this.#term}.${next}`;
      return this.#resultOf(snapshots, waiter, (shown): SnapshotBatch => ({
        snapshots: shown,
        isCurrent,
        cursor,
      }));
    };
  }

  #untilSentIsRead(receipt: MessageReceipt | undefined, waiter: Waiter): OpenInstanceWait {
    if (receipt === undefined) {
      // The send may still come, so this needs no proof of leadership: the client asks again with its receipt.
      waiter.settle({ kind: 'refused', problem: notSent }, true);
      return { close: () => undefined };
    }
    this.#awaited.add(receipt);
    return this.#untilRead(receipt, waiter);
  }

  /** If the message goes to the next task of the name, the result is `waiting` with its new id and number, and the client asks for those. */
  #untilRead({ id, number }: Pick<MessageDelivery, 'id' | 'number'>, waiter: Waiter): OpenInstanceWait {
    return this.#watch({ id }, waiter, (watch, isLast) => {
      const delivery = watch.deliveryOf(number);
      if (delivery.snapshot !== undefined)
        return this.#resultOf([delivery.snapshot], waiter, ([snapshot]) => ({ ...delivery, snapshot }));
      if (delivery.status === 'waiting') {
        if (delivery.id === id && !isLast) return null;
        this.#leaseTask(delivery.id);
      }
      return { kind: 'value', value: delivery, bytes: RESULT_BYTES };
    });
  }

  #watch(address: InstanceAddress, waiter: Waiter, look: Look): OpenInstanceWait {
    return this.#hold(waiter, (onChange) => {
      const watch = this.#logs.watch(address, onChange);
      return { look: (isLast) => look(watch, isLast), close: () => watch.close() };
    });
  }

  /** Looks now and after each change, until there is a result. */
  #hold(waiter: Waiter, begin: (onChange: () => void) => Watching): OpenInstanceWait {
    const watch = begin(() => check(false));
    let isOpen = true;
    this.#watching += 1;
    const close = (): void => {
      if (!isOpen) return;
      isOpen = false;
      this.#watching -= 1;
      watch.close();
    };
    const check = (isLast: boolean): void => {
      let result: WaitResult | null;
      try {
        result = isOpen ? watch.look(isLast) : null;
      } catch (error) {
        // A lookup in the archive may have interrupted the first look, and the wait is then opened anew.
        close();
        if (!(error instanceof ConclaveError)) throw error;
        result = { kind: 'refused', problem: problemOf(error) };
      }
      if (result === null) return;
      close();
      waiter.settle(result);
    };
    check(false);
    return { close, expire: () => check(true) };
  }

  #resultOf(
    snapshots: readonly StoredInstanceRecord[],
    { format }: Waiter,
    bodyWith: (shown: InstanceRecord[]) => object,
  ): WaitResult {
    const coldBytes = sumOf(snapshots, ({ state, result }) => bytesToRead(state) + bytesToRead(result));
    const bytes = RESULT_BYTES + sumOf(snapshots, snapshotBytes) + coldBytes;
    if (coldBytes === 0)
      return {
        kind: 'value',
        value: bodyWith(snapshots.map((each) => encodedSnapshot(format, each))),
        bytes,
      };
    const read = (cold: ColdReader): object =>
      bodyWith(snapshots.map((each) => encodedSnapshot(format, withMoved(each, cold))));
    return { kind: 'cold', read, bytes };
  }

  #leaseTask(id: string): void {
    if (this.#isFull || !this.#state.tasks.has(id as TaskId)) return;
    const watch = this.#logs.watch({ id }, () => undefined);
    this.#lease(watch);
    watch.close();
  }

  #lease(watch: InstanceWatch): void {
    const until = this.#clock.now() + LEASE_MS;
    const lease = this.#leases.get(watch.key);
    if (lease === undefined) this.#leases.set(watch.key, { until, watch: watch.copy() });
    else lease.until = until;
    if (!this.#sweep.isSet) this.#sweep.set(LEASE_MS, () => this.#endLeases());
  }

  #endLeases(): void {
    const now = this.#clock.now();
    for (const [key, { until, watch }] of this.#leases) {
      if (until > now) continue;
      this.#leases.delete(key);
      watch.close();
    }
    if (this.#leases.size > 0) this.#sweep.set(SWEEP_MS, () => this.#endLeases());
  }
}

const notWithSent = ['id', 'type', 'name', 'after', 'message', 'states', 'events'] as const;

/** Throws `INVALID` for a combination of fields that has no meaning. */
function checkFields(wait: InstanceWait): void {
  const wrong =
    wait.sent === undefined
      ? wrongAddress(wait)
      : notWithSent
          .filter((field) => wait[field] !== undefined)
          .map((field) => ({ field, message: 'cannot be combined with sent' }));
  if (wrong.length > 0) throw invalidFields(wrong);
  if (wait.id !== undefined && wait.events === true) throw invalidField('events', 'needs a type and a name');
  if (wait.id !== undefined) return;
  if (wait.message !== undefined) throw invalidField('message', 'needs an id');
  if (wait.states !== undefined) throw invalidField('states', 'needs an id');
}
