/** Sends messages to tasks in the order of the calls, and batches those without an idempotency key. */
import { ConclaveError, invalidField, type Problem } from '../../domain/base/errors.ts';
import type { Sendable } from '../../wire/operations.ts';
import type { SendMessage } from '../../wire/messages/send.ts';
import { Batcher } from './batcher.ts';
import type { AskOptions } from './caller.ts';
import type { SubmitsOptions } from './submits.ts';
import type { Receipt } from '../tasks/task.ts';
import { plainAwait } from './awaiter.ts';

export type Outbound = Sendable<Omit<SendMessage, 'key'>>;

export class Sends {
  readonly #options: SubmitsOptions;
  readonly #batcher: Batcher<Outbound, Receipt>;

  constructor(options: SubmitsOptions) {
    this.#options = options;
    this.#batcher = new Batcher(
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

  close(why: Problem): void {
    this.#batcher.close(why);
  }

  async #send(messages: readonly Outbound[], options: AskOptions): Promise<readonly Receipt[]> {
    const { caller, random } = this.#options;
    const body = messages.length === 1 ? (messages[0] as Outbound) : { messages };
    const answer = await caller.call('send', { ...body, key: random.id() }, options);
    const receipts = 'receipts' in answer ? answer.receipts : [answer];
    if (receipts.length === messages.length) return receipts;
    throw new ConclaveError(
      'INTERNAL',
      `the leader returned ${receipts.length} receipts for ${messages.length} messages`,
    );
  }
}

function recipientOf({ id, type, name }: Outbound): string {
  return id ?? `${type ?? ''} ${name ?? ''}`;
}
