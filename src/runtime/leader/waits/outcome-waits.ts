/**
 * Waits for the outcomes of tasks. The outcome of a task that was continued is that of its latest successor, under the id that was
 * asked for. Retention keeps a task for as long as a wait for it is open, also after that wait has its result.
 */
import { ConclaveError, errorOf, problem, type Problem } from '../../../domain/base/errors.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { IdMap } from '../../../domain/base/id-map.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { bytesInMessage } from '../../../domain/base/sizes.ts';
import { isEnded, type FleetState, type Task } from '../../../domain/base/state.ts';
import { bytesToRead, needsRead } from '../../../domain/base/stored-value.ts';
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import { noTask } from '../../../domain/tasks/missing-task.ts';
import type { Subscription } from '../../../ports.ts';
import type { Format } from '../../../wire/encoding/codec.ts';
import { typeMarksFor } from '../../../wire/encoding/json-text.ts';
import { isOutcome, outcomeOf } from '../../reads/events/public-events.ts';
import { outcomeView } from '../../reads/views/views.ts';
import type { ColdReader } from '../../values/cold-reader.ts';
import { isWhole } from '../requests/fitting.ts';
import type { Waiter } from './waiter.ts';
import { KeptTasks } from '../../values/kept-tasks.ts';

const WAITS_MAX = 500_000;
export const tooManyWait = problem('LIMIT_REACHED', 'too many clients are waiting for outcomes; retry later');

/** A class, so that V8 never allocates it in the old generation, where it would keep its waiter and result long after it has closed. */
class OutcomeWait implements Subscription {
  readonly asked: TaskId;
  /** The task that it is filed under: the asked one, or its latest successor. */
  id: TaskId;
  /** Null once it has its result. */
  waiter: Waiter | null;
  readonly #onClose: (wait: OutcomeWait) => void;

  constructor(asked: TaskId, id: TaskId, waiter: Waiter, onClose: (wait: OutcomeWait) => void) {
    this.asked = asked;
    this.id = id;
    this.waiter = waiter;
    this.#onClose = onClose;
  }

  close(): void {
    this.#onClose(this);
  }
}

export class OutcomeWaits {
  readonly #state: FleetState;
  readonly #kept: KeptTasks;
  readonly #onLargeResult: (id: TaskId) => void;
  /** Most tasks have one wait, which needs no set. */
  readonly #byTask = new IdMap<TaskId, OutcomeWait | Set<OutcomeWait>>();
  /** The waits whose outcome has only the preview of its result. */
  readonly #previewed = new Set<OutcomeWait>();
  #count = 0;

  /** `onLargeResult` is called when a wait closes whose client has yet to read the result. */
  constructor(state: FleetState, onLargeResult: (id: TaskId) => void, kept = new KeptTasks(() => state)) {
    this.#state = state;
    this.#kept = kept;
    this.#onLargeResult = onLargeResult;
  }

  hasCapacityFor(count: number): boolean {
    return this.#count + count <= WAITS_MAX;
  }

  has(id: TaskId): boolean {
    return this.#byTask.has(id);
  }

  /** Throws `NOT_FOUND` or `LIMIT_REACHED`. Close the wait exactly once. */
  open(asked: TaskId, waiter: Waiter): Subscription {
    const task = this.#kept.latest(asked);
    if (task === undefined) throw new ConclaveError('NOT_FOUND', noTask(asked, this.#state));
    if (!isEnded(task) && !this.hasCapacityFor(1)) throw errorOf(tooManyWait);
    const wait = new OutcomeWait(asked, task.spec.id, waiter, this.#close);
    this.#count += 1;
    this.#file(wait);
    if (isEnded(task)) this.#settleFromState(wait, waiter, task);
    return wait;
  }

  /** A committed event. The outcome is made from the event, because the task may already have been retried or deleted. */
  observe(event: LedgerEvent, at: number): void {
    if (this.#count === 0 || !isOutcome(event)) return;
    const filed = this.#byTask.get(event.id);
    if (filed === undefined) return;
    const waits = filed instanceof Set ? filed : [filed];
    if (event.type === 'task.completed' && event.successor !== undefined) {
      this.#byTask.delete(event.id);
      for (const wait of waits) this.#file(Object.assign(wait, { id: event.successor }));
      return;
    }
    const task = this.#state.tasks.get(event.id);
    const result = event.type === 'task.completed' ? event.result : undefined;
    for (const wait of waits) {
      if (wait.waiter === null) continue;
      const { format } = wait.waiter;
      this.#settle(
        wait,
        Object.assign(outcomeOf(event, { task, at, format }), typeMarksFor(format, result)),
        true,
      );
    }
  }

  #settleFromState(wait: OutcomeWait, waiter: Waiter, task: Task): void {
    if (!needsRead(task.result)) {
      this.#settle(wait, storedOutcome(task, waiter.format), false);
      return;
    }
    const read = (cold: ColdReader): object => {
      // Compaction may have moved the result since.
      const whole = withResult(cold, this.#state.tasks.get(wait.id) ?? task);
      if ('code' in whole) throw errorOf(whole);
      return { ...storedOutcome(whole, waiter.format), id: wait.asked };
    };
    wait.waiter = null;
    waiter.settle({ kind: 'cold', read, bytes: bytesInMessage.outcome + bytesToRead(task.result) });
  }

  #settle(wait: OutcomeWait, outcome: Readonly<Record<string, unknown>>, isCommitted: boolean): void {
    const { asked, id, waiter } = wait;
    const { result, resultPreview, typeMarks, error } = outcome;
    const bytes =
      bytesInMessage.outcome + valueBytes(resultPreview ?? result) + valueBytes(error ?? typeMarks);
    if (!isWhole(outcome)) this.#previewed.add(wait);
    wait.waiter = null;
    waiter?.settle(
      { kind: 'value', value: asked === id ? outcome : { ...outcome, id: asked }, bytes },
      isCommitted,
    );
  }

  #file(wait: OutcomeWait): void {
    const others = this.#byTask.get(wait.id);
    if (others === undefined) this.#byTask.set(wait.id, wait);
    else this.#byTask.set(wait.id, (others instanceof Set ? others : new Set([others])).add(wait));
  }

  readonly #close = (wait: OutcomeWait): void => {
    const filed = this.#byTask.get(wait.id);
    this.#count -= 1;
    if (filed instanceof Set && filed.size > 1) filed.delete(wait);
    else this.#byTask.delete(wait.id);
    if (this.#previewed.size > 0 && this.#previewed.delete(wait)) this.#onLargeResult(wait.id);
  };
}

function storedOutcome(task: Task, format: Format): Readonly<Record<string, unknown>> {
  return Object.assign(outcomeView(task, format), typeMarksFor(format, task.result));
}

/** The task with its result in memory, or the reason why that cannot be read. */
export function withResult(cold: ColdReader, stored: Task): Task | Problem {
  if (!needsRead(stored.result)) return stored;
  const { task, problem: why } = cold.shown(stored);
  return why ?? task;
}
