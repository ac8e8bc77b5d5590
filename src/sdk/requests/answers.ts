/** A client's waits for the answers to its requests. They have a session on the subject for messages, so a caller needs no right to read. */
import { ConclaveError } from '../../domain/base/errors.ts';
import { SENDS_MAX } from '../../domain/base/workflow-bounds.ts';
import { receivedValue } from '../../wire/encoding/json-text.ts';
import type { AnswerView } from '../../wire/messages/waits.ts';
import { untilAborted } from '../../lib/until-aborted.ts';
import { plainAwait } from './awaiter.ts';
import type { Caller } from './caller.ts';
import type { AskedWait, Waits } from './waits.ts';
import { marksAfter } from '../../wire/encoding/marked-text.ts';
import { given } from '../../domain/base/fields.ts';

/** A request that is stored. */
export interface StoredRequest {
  /** After a repeated idempotency key, this is the ticket of the first request. */
  readonly ticket: string;
  /** The wait that left together with the request. Its result is null after any error. */
  readonly earlyAnswer: AskedWait<AnswerView>;
}

/** How many tickets one request confirms, which keeps it small, and how many may wait for that. Further answers expire instead. */
const CONFIRMED_MAX = SENDS_MAX / 4;
const UNCONFIRMED_MAX = 10_000;

export class Answers {
  readonly waits: Waits<'answerWaits'>;
  readonly #caller: Caller;
  readonly #delivered: string[] = [];

  constructor(waits: Waits<'answerWaits'>, caller: Caller) {
    this.waits = waits;
    this.#caller = caller;
  }

  /**
   * Resolves with the answer, its value parsed. Throws `NOT_FOUND` if it is no longer kept, or the signal's reason. A large answer is
   * read only when `freeCapacity` has resolved.
   */
  async until(
    { ticket, earlyAnswer }: Pick<StoredRequest, 'ticket'> & Partial<StoredRequest>,
    signal?: AbortSignal,
    freeCapacity?: (bytes: number) => Promise<void>,
  ): Promise<AnswerView & { readonly marks?: string }> {
    const answer =
      (earlyAnswer && (await untilAborted(earlyAnswer.result, signal, () => earlyAnswer.close()))) ??
      (await this.waits.until<AnswerView>({ ticket }, signal));
    if (answer === null)
      throw new ConclaveError(
        'INTERNAL',
        'the leader has stored the request, and refuses the wait for its reply',
      );
    const { id, status, value, large } = answer;
    if (large !== undefined) await freeCapacity?.(large.bytes);
    const text = large === undefined ? value : await this.#read(ticket, large, signal);
    if (status !== 'failed' && this.#delivered.length < UNCONFIRMED_MAX) this.#delivered.push(ticket);
    return { id, status, value: receivedValue(text), ...given({ marks: marksAfter(text) }) };
  }

  /** The field with which the next request confirms the answers that have arrived. A confirmation of its own would cost a write. */
  takeDelivered(): { readonly delivered: readonly string[] } | null {
    return this.#delivered.length === 0 ? null : { delivered: this.#delivered.splice(0, CONFIRMED_MAX) };
  }

  /** Like the wait, this outlasts elections and a value stream that cannot be read. */
  async #read(
    ticket: string,
    large: NonNullable<AnswerView['large']>,
    signal?: AbortSignal,
  ): Promise<string> {
    const options = { timeoutMs: Infinity, wait: plainAwait, signal };
    const text = this.#caller.readValue({ task: ticket, field: 'answer', ...large }, {}, options);
    return (await untilAborted(text, signal)).toString();
  }
}
