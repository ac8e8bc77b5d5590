/**
 * Waits for the answers to requests. Each is filed under the task that has its request, and looked at when an entry that concerns that
 * task is sealed. Only then is it certain whether the end of a task has passed the request on.
 */
import { answerOf, isTicketUsed } from '../../../domain/answers/answer-tables.ts';
import type { StoredAnswer } from '../../../domain/answers/answers-model.ts';
import { ConclaveError } from '../../../domain/base/errors.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { Subscription } from '../../../ports.ts';
import { encodedFor, largeIn, typeMarksFor } from '../../../wire/encoding/json-text.ts';
import type { AnswerView, AnswerWait } from '../../../wire/messages/waits.ts';
import { isOutcome } from '../../reads/events/public-events.ts';
import type { Waiter } from './waiter.ts';
import { answerGone } from '../../../domain/answers/decide-answers.ts';
import type { ArchivedAnswers } from './archived-answers.ts';

const WAITS_MAX = 500_000;
/** A result without its value. */
const RESULT_BYTES = 100;

interface FiledWait extends AnswerWait {
  readonly waiter: Waiter;
  /** The task that it is filed under, if any. */
  id: TaskId | null;
}

export class AnswerWaits {
  readonly #state: FleetState;
  readonly #archived: ArchivedAnswers;
  readonly #byTask = new Map<TaskId, Set<FiledWait>>();
  readonly #changed = new Set<TaskId>();
  #count = 0;

  constructor(state: FleetState, archived: ArchivedAnswers) {
    this.#archived = archived;
    this.#state = state;
  }

  /** Throws `LIMIT_REACHED`. */
  open(asked: AnswerWait, waiter: Waiter): Subscription {
    if (this.#count >= WAITS_MAX)
      throw new ConclaveError('LIMIT_REACHED', 'too many clients are waiting for answers; retry later');
    const wait: FiledWait = { waiter, id: null, ...asked };
    const { ticket, isEarly = false } = asked;
    if (!isEarly && !isTicketUsed(this.#state, ticket) && this.#archived.mayHave(ticket))
      return this.#openArchived(wait);
    this.#check(wait);
    return { close: () => this.#file(wait, null) };
  }

  #openArchived(wait: FiledWait): Subscription {
    const reading = this.#archived.read(wait.ticket, (answer) => this.#check(wait, answer));
    return {
      close: () => {
        reading.close();
        this.#file(wait, null);
      },
    };
  }

  /** An applied event. Call `flush` when its entry is sealed. */
  observe(event: LedgerEvent): void {
    const { type } = event;
    if (this.#count === 0) return;
    const isSkip = type === 'task.callDropped' || type === 'task.retried';
    if (isSkip || isOutcome(event) || (type === 'task.saved' && (event.read ?? event.answers) !== undefined))
      this.#changed.add(event.id);
  }

  flush(): void {
    if (this.#changed.size === 0) return;
    for (const id of this.#changed) for (const wait of this.#byTask.get(id) ?? []) this.#check(wait);
    this.#changed.clear();
  }

  #check(wait: FiledWait, archived?: StoredAnswer): void {
    const { ticket, waiter, isEarly = false } = wait;
    const { openRequests, tasks } = this.#state;
    const id = openRequests.byTicket.get(ticket)?.id;
    if (id !== undefined && tasks.head(id)?.status !== 'failed') {
      this.#file(wait, id);
      return;
    }
    this.#file(wait, null);
    // The task's error stays out, because whoever may send need not be allowed to read.
    const answer =
      id === undefined
        ? (answerOf(this.#state, ticket) ?? archived)
        : ({ id, status: 'failed', value: 'null' } as const);
    // An early wait needs no proof of leadership, since its client asks again when it has the receipt.
    if (answer === undefined) waiter.settle({ kind: 'refused', problem: answerGone }, isEarly);
    else
      waiter.settle({
        kind: 'value',
        value: viewOf(answer, waiter),
        bytes: RESULT_BYTES + valueBytes(answer.value),
      });
  }

  /** Moves the wait to this task, or with null removes it. */
  #file(wait: FiledWait, id: TaskId | null): void {
    if (wait.id === id) return;
    if (wait.id !== null) {
      const others = this.#byTask.get(wait.id);
      if (others?.delete(wait) === true && others.size === 0) this.#byTask.delete(wait.id);
      this.#count -= 1;
    }
    wait.id = id;
    if (id === null) return;
    getOrMake(this.#byTask, id, () => new Set()).add(wait);
    this.#count += 1;
  }
}

function viewOf(
  { id, status, value }: Pick<StoredAnswer, 'id' | 'status' | 'value'>,
  { format }: Waiter,
): AnswerView {
  const large = largeIn(value);
  const view = { id, status, value: encodedFor(format, value), ...typeMarksFor(format, value) };
  return large === undefined ? view : { large, ...view };
}
