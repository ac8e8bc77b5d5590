/**
 * Long polls for task outcomes. A request is answered when all of its tasks have ended, shortly after the first has ended, or on
 * timeout; the client then asks for the rest. Only committed outcomes are sent. The outcome of a task that was continued is that of its
 * latest successor, under the id that was asked for.
 */
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { chainOf, type TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { Clock, Incoming, TimerHandle } from '../../../ports.ts';
import type { AwaitedResults } from './awaited-results.ts';
import { fittingOutcomes, isWhole, readableBy } from '../requests/fitting.ts';
import type { Format } from '../../../wire/encoding/codec.ts';
import { answerFormat } from '../../messaging/respond.ts';
import type { RequestQueue } from '../requests/request-queue.ts';
import { isOutcome, outcomeOf, type OutcomeEvent } from '../../reads/events/public-events.ts';
import { latestIdOf } from '../../../domain/workflows/chains.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';

export interface OutcomePollsOptions {
  readonly clock: Clock;
  readonly state: FleetState;
  readonly requestQueue: Pick<RequestQueue, 'answer' | 'limitFor'>;
  readonly retention: { readonly awaited: Pick<AwaitedResults, 'delivered'> };
}

interface Question {
  readonly message: Incoming;
  readonly format: Format;
  readonly ids: readonly TaskId[];
  readonly outcomes: ReturnType<typeof outcomeOf>[];
  timer: TimerHandle;
}

/** Maximum task ids across all waiting requests. */
const WAITED_MAX = 500_000;
/** How long the first outcome waits for others: tasks that start together tend to end together. */
const LINGER_MS = 20;

export class OutcomePolls {
  readonly #options: OutcomePollsOptions;
  readonly #questions = new Set<Question>();
  readonly #byTask = new Map<TaskId, Question | Set<Question>>();
  /** The ids in `#byTask` whose task has a successor, by `chainOf`. */
  readonly #continued = new Map<number, Set<TaskId>>();
  #waited = 0;
  readonly #due = new Set<Question>();

  constructor(options: OutcomePollsOptions) {
    this.#options = options;
  }

  get isFull(): boolean {
    return this.#waited >= WAITED_MAX;
  }

  /** `ids` must be distinct, and none of the tasks may have ended. */
  add(message: Incoming, ids: readonly TaskId[], waitMs: number): void {
    const timer = this.#options.clock.setTimeout(() => {
      this.#answer(question);
    }, waitMs);
    const question: Question = { message, format: answerFormat(message), ids, outcomes: [], timer };
    this.#questions.add(question);
    this.#waited += ids.length;
    for (const id of ids) {
      if (latestIdOf(this.#options.state, id) !== id) this.#noteContinued(id);
      const others = this.#byTask.get(id);
      if (others === undefined) this.#byTask.set(id, question);
      else this.#byTask.set(id, (others instanceof Set ? others : new Set([others])).add(question));
    }
  }

  /** A committed event. Call `flush` after the last one of an entry. */
  observe(event: LedgerEvent, at: number): void {
    if (this.#byTask.size === 0 || !isOutcome(event)) return;
    if (event.type === 'task.completed' && event.successor !== undefined) {
      if (this.#byTask.has(event.id)) this.#noteContinued(event.id);
      return;
    }
    this.#settle(event.id, event, at);
    if (this.#continued.size === 0) return;
    for (const id of this.#continued.get(chainOf(event.id)) ?? []) this.#settle(id, event, at);
  }

  #settle(id: TaskId, event: OutcomeEvent, at: number): void {
    const questions = this.#byTask.get(id);
    if (questions === undefined) return;
    const task = this.#options.state.tasks.get(event.id);
    this.#forget(id);
    for (const question of questions instanceof Set ? questions : [questions]) {
      const outcome = outcomeOf(event, { task, at, format: question.format });
      const count = question.outcomes.push(id === event.id ? outcome : { ...outcome, id });
      if (count === 1 || count === question.ids.length) this.#due.add(question);
    }
  }

  #noteContinued(id: TaskId): void {
    getOrMake(this.#continued, chainOf(id), () => new Set()).add(id);
  }

  #forget(id: TaskId): void {
    this.#byTask.delete(id);
    const ids = this.#continued.size === 0 ? undefined : this.#continued.get(chainOf(id));
    if (ids?.delete(id) === true && ids.size === 0) this.#continued.delete(chainOf(id));
  }

  flush(): void {
    const { clock } = this.#options;
    for (const question of this.#due) {
      this.#due.delete(question);
      clock.clearTimeout(question.timer);
      if (question.outcomes.length === question.ids.length) this.#answer(question);
      else question.timer = clock.setTimeout(() => this.#answer(question), LINGER_MS);
    }
  }

  stop(): void {
    for (const question of this.#questions) if (question.outcomes.length > 0) this.#answer(question);
    for (const { timer } of this.#questions) this.#options.clock.clearTimeout(timer);
    this.#questions.clear();
    this.#byTask.clear();
    this.#continued.clear();
  }

  #answer(question: Question): void {
    const { message, ids, outcomes, timer } = question;
    this.#options.clock.clearTimeout(timer);
    this.#questions.delete(question);
    this.#waited -= ids.length;
    for (const id of outcomes.length < ids.length ? ids : []) {
      const others = this.#byTask.get(id);
      if (others instanceof Set) others.delete(question);
      if (others instanceof Set ? others.size === 0 : others === question) this.#forget(id);
    }
    const { requestQueue, retention } = this.#options;
    // Outcomes that do not fit are returned at once by the client's next request.
    const sent = fittingOutcomes(
      readableBy(message, outcomes),
      requestQueue.limitFor(message),
      question.format,
    );
    retention.awaited.delivered(
      message,
      sent.filter(isWhole).map(({ id }) => id),
    );
    requestQueue.answer(message, { outcomes: sent });
  }
}
