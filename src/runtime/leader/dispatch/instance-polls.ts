/**
 * Long polls for the snapshots of instances: a subscriber's for the next ones, and a sender's for the first that includes its message.
 * The logs follow the speculative state. Replies are made when an entry is sealed, and leave with its commit.
 */
import {
  ConclaveError,
  invalidField,
  invalidFields,
  problem,
  problemOf,
  type FieldProblem,
} from '../../../domain/base/errors.ts';
import type { MessageReceipt } from '../../../domain/base/request-fields.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { Clock, Incoming } from '../../../ports.ts';
import type {
  MessageDelivery,
  InstancePoll,
  SnapshotBatch,
  InstanceRecord,
} from '../../../wire/messages/instances.ts';
import { answerFormat } from '../../messaging/respond.ts';
import { Timeout } from '../../messaging/timeout.ts';
import {
  InstanceLogs,
  type InstanceAddress,
  type InstanceWatch,
} from '../../reads/instances/instance-logs.ts';
import { wrongAddress } from '../../reads/views/workflow-views.ts';
import type { RequestQueue } from '../requests/request-queue.ts';
import {
  encodedSnapshot,
  withMoved,
  type StoredInstanceRecord,
} from '../../reads/instances/instance-records.ts';

export interface InstancePollsOptions {
  readonly clock: Clock;
  readonly state: FleetState;
  readonly author: { readonly term: number };
  readonly requestQueue: Pick<RequestQueue, 'answer' | 'limitFor' | 'readCold' | 'refuse' | 'refuseLater'>;
}

interface Question {
  readonly address: InstanceAddress;
  /** Returns the reply, or null to go on waiting. After the wait (`isLast`), there must be a reply. */
  readonly look: (watch: InstanceWatch, isLast: boolean) => Reply | null;
  readonly onRefusal: (error: ConclaveError) => void;
}

interface Reply {
  /** `shown` prepares a snapshot for the client. */
  readonly body: (shown: (snapshot: StoredInstanceRecord) => InstanceRecord) => object;
  /** The client will ask again, and must miss nothing until then. */
  readonly continues: boolean;
}

/** Held requests and kept logs together. */
const WATCHES_MAX = 100_000;
/** How long a log waits for its client's next request. */
const LEASE_MS = 10_000;
/** Share of a message that a list of snapshots may fill, since encoding can lengthen their values. */
const REPLY_SHARE = 1 / 6;
const tooMany = problem('LIMIT_REACHED', 'too many clients are waiting for instances; retry later');
const notSent = problem('NOT_FOUND', 'no message was sent with this request key');

export class InstancePolls {
  readonly logs: InstanceLogs;
  readonly #options: InstancePollsOptions;
  readonly #held = new Set<Timeout>();
  /** By the key of their log. */
  readonly #leases = new Map<object, { readonly timeout: Timeout; readonly watch: InstanceWatch }>();

  constructor(options: InstancePollsOptions) {
    this.#options = options;
    this.logs = new InstanceLogs(options.clock, () => options.state);
  }

  add(message: Incoming, poll: InstancePoll): void {
    const { requestQueue } = this.#options;
    const { id, type = '', name = '', message: number, waitMs } = poll;
    const onRefusal = (error: ConclaveError): void => {
      if (error.code === 'NOT_FOUND') requestQueue.refuseLater(message, problemOf(error));
      else requestQueue.refuse(message, problemOf(error));
    };
    const wrong = poll.sent === undefined ? wrongAddress(poll) : besideSent(poll);
    if (wrong.length > 0) onRefusal(invalidFields(wrong));
    else if (this.#isFull) requestQueue.refuse(message, tooMany);
    else if (poll.sent !== undefined) {
      const [receipt] = this.#options.state.requests.get(poll.sent)?.receipts ?? [];
      // The send may still come, so this needs no proof of leadership: the client asks again with its receipt.
      if (receipt === undefined) requestQueue.refuse(message, notSent);
      else this.#holdDelivery(message, receipt, waitMs, onRefusal);
    } else if (number === undefined) {
      const address = id === undefined ? { type, name } : { id };
      this.#hold(message, waitMs, { address, look: this.#snapshotsFor(message, poll), onRefusal });
    } else if (id === undefined) onRefusal(invalidField('message', 'needs an id'));
    else this.#holdDelivery(message, { id, number }, waitMs, onRefusal);
  }

  /** Keeps the snapshots of a message's recipient until the sender polls for them. */
  follow({ id }: MessageReceipt): void {
    if (this.#isFull || !this.#options.state.tasks.has(id)) return;
    const watch = this.logs.watch({ id }, () => undefined);
    this.#lease(watch);
    watch.close();
  }

  /** The clients ask the next leader. */
  stop(): void {
    for (const timeout of this.#held) timeout.clear();
    for (const { timeout } of this.#leases.values()) timeout.clear();
  }

  get #isFull(): boolean {
    return this.#held.size + this.#leases.size >= WATCHES_MAX;
  }

  #snapshotsFor(message: Incoming, { after = '' }: InstancePoll): Question['look'] {
    const { author, requestQueue } = this.#options;
    const [term, text] = after.split('.');
    let position = term === String(author.term) && /^\d+$/.test(text ?? '') ? Number(text) : null;
    const bytesMax = requestQueue.limitFor(message).answerBytesMax * REPLY_SHARE;
    return (watch, isLast) => {
      const { snapshots, isCurrent, position: next } = watch.after(position, bytesMax);
      position = next;
      if (snapshots.length === 0 && !isLast) return null;
      const cursor = `${author.term}.${next}`;
      return {
        body: (shown): SnapshotBatch => ({ snapshots: snapshots.map(shown), isCurrent, cursor }),
        continues: true,
      };
    };
  }

  #holdDelivery(
    message: Incoming,
    { id, number }: Pick<MessageDelivery, 'id' | 'number'>,
    waitMs: number,
    onRefusal: Question['onRefusal'],
  ): void {
    const look: Question['look'] = (watch, isLast) => {
      const { snapshot, ...delivery } = watch.deliveryOf(number);
      if (delivery.id !== id) {
        this.#holdDelivery(message, delivery, waitMs, onRefusal);
        return passedOn;
      }
      const continues = delivery.status === 'waiting';
      if (continues && !isLast) return null;
      const body: Reply['body'] = (shown) =>
        snapshot === undefined ? delivery : { ...delivery, snapshot: shown(snapshot) };
      return { body, continues };
    };
    this.#hold(message, waitMs, { address: { id }, look, onRefusal });
  }

  #hold(message: Incoming, waitMs: number, { address, look, onRefusal }: Question): void {
    const { clock } = this.#options;
    const timeout = new Timeout(clock);
    let watch: InstanceWatch | undefined;
    const release = (): void => {
      timeout.clear();
      this.#held.delete(timeout);
      watch?.close();
    };
    const check = (isLast: boolean): void => {
      try {
        watch ??= this.logs.watch(address, () => check(false));
        const reply = look(watch, isLast);
        if (reply === null) return;
        if (reply.continues) this.#lease(watch);
        release();
        if (reply !== passedOn) this.#answer(message, reply);
      } catch (error) {
        if (!(error instanceof ConclaveError)) throw error;
        release();
        onRefusal(error);
      }
    };
    this.#held.add(timeout);
    timeout.set(waitMs, () => check(true));
    check(waitMs === 0);
  }

  #answer(message: Incoming, { body }: Reply): void {
    const { state, requestQueue } = this.#options;
    requestQueue.readCold(message, (cold) =>
      body((each) => encodedSnapshot(answerFormat(message), withMoved(each, state, cold))),
    );
  }

  #lease(watch: InstanceWatch): void {
    const { key } = watch;
    const lease = getOrMake(this.#leases, key, () => ({
      timeout: new Timeout(this.#options.clock),
      watch: watch.copy(),
    }));
    lease.timeout.set(LEASE_MS, () => {
      this.#leases.delete(key);
      lease.watch.close();
    });
  }
}

function besideSent(poll: InstancePoll): FieldProblem[] {
  return (['id', 'type', 'name', 'after', 'message'] as const)
    .filter((field) => poll[field] !== undefined)
    .map((field) => ({ field, message: 'must not be given with sent' }));
}

/** No reply: the request now waits for another task. */
const passedOn: Reply = { body: () => ({}), continues: false };
