/** Waits that last for a single request. Plain NATS clients and the MCP server wait this way. */
import { ConclaveError } from '../../../domain/base/errors.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Clock, Incoming, Subscription } from '../../../ports.ts';
import type { InstancePoll } from '../../../wire/messages/instances.ts';
import type { OutcomeView } from '../../../wire/views/views.ts';
import { answerFormat } from '../../messaging/respond.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { AwaitedResults } from '../dispatch/awaited-results.ts';
import { fittingOutcomes, isWhole } from '../requests/fitting.ts';
import type { RequestQueue } from '../requests/request-queue.ts';
import type { InstanceWaits } from './instance-waits.ts';
import { tooManyWait, type OutcomeWaits } from './outcome-waits.ts';
import type { Waiter } from './waiter.ts';
import type { AnswerWaits } from './answer-waits.ts';
import type { ColdReader } from '../../values/cold-reader.ts';

interface LongPollsOptions {
  readonly clock: Clock;
  readonly cold: ColdReader;
  readonly outcomes: OutcomeWaits;
  readonly instances: InstanceWaits;
  readonly answers: AnswerWaits;
  readonly requestQueue: Pick<
    RequestQueue,
    'answer' | 'limitFor' | 'read' | 'readCold' | 'refuse' | 'refuseLater'
  >;
  readonly awaited: Pick<AwaitedResults, 'delivered'>;
}

/** How long the first outcome waits for others: tasks that start together tend to end together. */
const LINGER_MS = 20;

export class LongPolls {
  readonly #options: LongPollsOptions;
  /** The timer of each held request, with what to do for it when the term ends. */
  readonly #held = new Map<Timeout, (() => void) | null>();

  constructor(options: LongPollsOptions) {
    this.#options = options;
  }

  /**
   * Answers when all of the tasks have ended, shortly after the first has, or after `waitMs`. The ids must be distinct, and their tasks
   * open, so every outcome comes from a committed event.
   */
  forOutcomes(message: Incoming, ids: readonly TaskId[], waitMs: number): void {
    const { clock, outcomes, requestQueue, awaited } = this.#options;
    if (!outcomes.hasCapacityFor(ids.length)) {
      requestQueue.refuse(message, tooManyWait);
      return;
    }
    const format = answerFormat(message);
    const timeout = new Timeout(clock);
    const ended: OutcomeView[] = [];
    const answer = (): void => {
      this.#release(timeout);
      for (const wait of waits) wait.close();
      // Outcomes that do not fit are returned at once by the client's next request.
      const sent = fittingOutcomes(ended, requestQueue.limitFor(message), format);
      awaited.delivered(
        message,
        sent.filter(isWhole).map(({ id }) => id as TaskId),
      );
      requestQueue.answer(message, { outcomes: sent });
    };
    const settle: Waiter['settle'] = (result) => {
      if (result.kind === 'value') ended.push(result.value as OutcomeView);
      if (ended.length === ids.length) answer();
      else if (ended.length === 1) {
        timeout.set(LINGER_MS, answer);
        this.#held.set(timeout, answer);
      }
    };
    const waiter = { format, settle };
    const waits = ids.map((id) => outcomes.open(id, waiter));
    timeout.set(waitMs, answer);
    this.#held.set(timeout, null);
  }

  forInstance(message: Incoming, { waitMs, ...asked }: InstancePoll): void {
    const { clock, cold, instances, requestQueue } = this.#options;
    const timeout = new Timeout(clock);
    const settle: Waiter['settle'] = (result, isCommitted = false) => {
      this.#release(timeout);
      if (result.kind === 'cold') requestQueue.readCold(message, result.read);
      else if (result.kind === 'value') requestQueue.read(message, () => result.value, false);
      else if (result.problem.code === 'NOT_FOUND' && !isCommitted)
        requestQueue.refuseLater(message, result.problem);
      else requestQueue.refuse(message, result.problem);
    };
    this.#held.set(timeout, null);
    const waiter = { format: answerFormat(message), settle };
    cold.complete(
      // The term may have ended while the archive was read.
      () => (this.#held.has(timeout) ? instances.open(asked, waiter, requestQueue.limitFor(message)) : null),
      (opened) => {
        if (!this.#held.has(timeout)) return;
        if ('value' in opened) timeout.set(waitMs, () => opened.value?.expire?.());
        else settle({ kind: 'refused', problem: opened.problem });
      },
    );
  }

  /** Replies with the committed receipt of a request and its answer, which is null after `waitMs` or at the end of the term. */
  forAnswer(message: Incoming, receipt: { readonly ticket: string }, waitMs: number): void {
    const { clock, answers, requestQueue } = this.#options;
    const timeout = new Timeout(clock);
    let wait: Subscription | undefined;
    const giveUp = (): void => {
      this.#release(timeout);
      wait?.close();
      requestQueue.answer(message, { ...receipt, answer: null });
    };
    const settle: Waiter['settle'] = (result) => {
      this.#release(timeout);
      if (result.kind === 'refused') requestQueue.refuseLater(message, result.problem);
      else if (result.kind === 'value')
        requestQueue.read(message, () => ({ ...receipt, answer: result.value }), false);
    };
    this.#held.set(timeout, giveUp);
    timeout.set(waitMs, giveUp);
    try {
      wait = answers.open({ ticket: receipt.ticket }, { format: answerFormat(message), settle });
    } catch (error) {
      if (!(error instanceof ConclaveError)) throw error;
      // The request is stored, so a refusal would invite a second one.
      giveUp();
    }
  }

  /** Sends the outcomes that are known. For the rest, the clients ask the next leader. */
  stop(): void {
    for (const [timeout, answer] of this.#held) {
      this.#release(timeout);
      answer?.();
    }
  }

  #release(timeout: Timeout): void {
    timeout.clear();
    this.#held.delete(timeout);
  }
}
