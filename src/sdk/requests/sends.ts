/** Sends messages to tasks in the order of the calls, and batches those without an idempotency key. */
import { ConclaveError, invalidField, type Problem } from '../../domain/base/errors.ts';
import type { Sendable } from '../../wire/operations.ts';
import type { SendMessage } from '../../wire/messages/send.ts';
import { Batcher } from './batcher.ts';
import type { AskOptions } from './caller.ts';
import { explainOlderPoll } from '../../compat/older-leader.ts';
import type { SubmitsOptions } from './submits.ts';
import type { Receipt } from '../tasks/task.ts';
import { pollForSent, type Followed } from './instances.ts';
import { plainAwait } from './awaiter.ts';

export type Outbound = Sendable<Omit<SendMessage, 'key' | 'isFollowed'>> & { readonly eventMarks?: string };

/** A client remembers its latest message to at least this many addresses. */
const REMEMBERED = 10_000;

export class Sends {
  readonly #options: SubmitsOptions;
  readonly #batcher: Batcher<Outbound, Receipt>;
  /** By task id and by `recipientOf`: the number of the latest stored message. The first map replaces the second when it is full. */
  #numbers = new Map<string, number>();
  #olderNumbers = new Map<string, number>();
  #hasForgotten = false;

  constructor(options: SubmitsOptions) {
    this.#options = options;
    this.#batcher = new Batcher<Outbound, Receipt>(
      options.clock,
      (messages, asking) => this.#send(messages, asking),
      recipientOf,
    );
  }

  /** Resolves when the message is stored. */
  async one(outbound: Outbound): Promise<Receipt> {
    if (outbound.message === undefined) throw invalidField('message', 'is required');
    if (outbound.idempotencyKey === undefined) return await this.#batcher.add(outbound);
    this.#batcher.flush();
    return (await this.#send([outbound], { wait: plainAwait }))[0] as Receipt;
  }

  /** Like `one`, but the leader keeps the recipient's snapshots for `untilTaken`, whose first poll leaves with the message. */
  async followed(outbound: Outbound): Promise<Followed> {
    const { caller, random } = this.#options;
    this.#batcher.flush();
    const body = { key: random.id(), isFollowed: true, ...outbound } as const;
    const sent = caller.call('send', body, { wait: plainAwait });
    // The leader does not remember the request key of a message that has an idempotency key.
    const firstPoll = outbound.idempotencyKey === undefined ? pollForSent(caller, body.key) : undefined;
    const receipt = (await sent.catch((error: unknown) => {
      throw explainOlderPoll(error);
    })) as Receipt;
    this.#remember(outbound, receipt);
    return { firstPoll, ...receipt };
  }

  /**
   * The number of this client's latest message to the task, or 0 if it has sent none. Null if that is unknown: it may be forgotten,
   * or have been passed on by an earlier task of the name.
   */
  latestTo(task: { readonly id: string; readonly type: string; readonly name: string }): number | null {
    const { id, ...named } = task;
    const isUnknown = this.#hasForgotten || this.#numberOf(recipientOf(named)) !== undefined;
    return this.#numberOf(id) ?? (isUnknown ? null : 0);
  }

  close(why: Problem): void {
    this.#batcher.close(why);
  }

  async #send(messages: readonly Outbound[], options: AskOptions): Promise<readonly Receipt[]> {
    const { caller, random } = this.#options;
    const body = messages.length === 1 ? (messages[0] as Outbound) : { messages };
    const answer = await caller.call('send', { ...body, key: random.id() }, options);
    const receipts = 'receipts' in answer ? answer.receipts : [answer];
    if (receipts.length !== messages.length)
      throw new ConclaveError(
        'INTERNAL',
        `the leader returned ${receipts.length} receipts for ${messages.length} messages`,
      );
    messages.forEach((each, i) => this.#remember(each, receipts[i] as Receipt));
    return receipts;
  }

  #numberOf(address: string): number | undefined {
    return this.#numbers.get(address) ?? this.#olderNumbers.get(address);
  }

  #remember(outbound: Outbound, { id, number }: Receipt): void {
    if (this.#numbers.size >= REMEMBERED) {
      this.#hasForgotten ||= this.#olderNumbers.size > 0;
      [this.#numbers, this.#olderNumbers] = [new Map<string, number>(), this.#numbers];
    }
    const latest = Math.max(number, this.#numberOf(id) ?? 0);
    this.#numbers.set(id, latest).set(recipientOf(outbound), latest);
  }
}

function recipientOf({ id, type, name }: Pick<Outbound, 'id' | 'type' | 'name'>): string {
  return id ?? `${type ?? ''} ${name ?? ''}`;
}
