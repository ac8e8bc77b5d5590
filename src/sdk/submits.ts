/**
 * Sends tasks in the order in which it is given them. Single ones of one turn travel in one message and are stored together, which
 * costs each a third of what it would cost alone. Each has a verdict of its own all the same: if the fleet refuses them together,
 * it has stored none, and each asks alone.
 */
import { valueBytes } from '../domain/model/bytes.ts';
import { ConclaveError, errorOf, problemOf, type ErrorCode, type Problem } from '../domain/model/errors.ts';
import type { Clock, Random } from '../ports.ts';
import { DEPTH_MAX } from '../wire/codec.ts';
import { plain } from '../wire/plain.ts';
import { NOT_DONE, type AskOptions, type Caller } from './caller.ts';
import type { TaskInput } from './task.ts';
import { simplyWait } from './wait.ts';

export interface SubmitsOptions {
  readonly clock: Clock;
  readonly random: Pick<Random, 'id'>;
  readonly caller: Pick<Caller, 'call'>;
}

interface Single {
  /** As it was when it was submitted. */
  readonly task: unknown;
  readonly resolve: (id: string) => void;
  readonly reject: (error: Error) => void;
}

/** Tasks in one message. */
const TOGETHER_MAX = 200;
/** What they take together: no fleet has a lower limit. */
const TOGETHER_BYTES_MAX = 200_000;
/** What may be wrong with one of them, or be too much for all of them. */
const refusals: ReadonlySet<ErrorCode> = new Set(['INVALID', 'TOO_LARGE', 'CONFLICT', 'LIMIT_REACHED']);

export class Submits {
  readonly #options: SubmitsOptions;
  readonly #waiting: Single[] = [];
  #waitingBytes = 0;
  /** Why nothing is submitted any more; null: it is. */
  #end: Problem | null = null;

  constructor(options: SubmitsOptions) {
    this.#options = options;
  }

  /** The id of the task, once it is stored. Throws what `many` throws for this task alone. */
  one(task: TaskInput): Promise<string> {
    if (this.#end !== null) return Promise.reject(errorOf(this.#end));
    return new Promise((resolve, reject) => {
      const { copy, bytes } = copyOf(task);
      if (this.#waitingBytes + bytes > TOGETHER_BYTES_MAX) this.#flush();
      this.#waitingBytes += bytes;
      const count = this.#waiting.push({ task: copy, resolve, reject });
      if (count === TOGETHER_MAX || bytes > TOGETHER_BYTES_MAX) this.#flush();
      else if (count === 1) this.#options.clock.setTimeout(() => this.#flush(), 0);
    });
  }

  /** Their ids, once all are stored. Throws what `Caller.ask` throws. */
  many(tasks: readonly TaskInput[]): Promise<readonly string[]> {
    this.#flush();
    return this.#send(tasks, {});
  }

  /** What has not been sent, and all that comes, throws this problem. */
  close(why: Problem): void {
    this.#end = why;
    for (const { reject } of this.#waiting.splice(0))
      reject(errorOf({ ...why, message: why.message + NOT_DONE }));
  }

  #flush(): void {
    this.#waitingBytes = 0;
    if (this.#waiting.length > 0) void this.#ask(this.#waiting.splice(0));
  }

  async #send(tasks: readonly unknown[], options: AskOptions): Promise<readonly string[]> {
    const { caller, random } = this.#options;
    const answer = await caller.call('submit', { key: random.id(), tasks }, options);
    const ids = 'ids' in answer ? answer.ids : [answer.id];
    if (ids.length === tasks.length) return ids;
    throw new ConclaveError('INTERNAL', `the leader answered ${ids.length} ids for ${tasks.length} tasks`);
  }

  async #ask(singles: readonly Single[]): Promise<void> {
    const isAlone = singles.length === 1;
    const tasks = singles.map(({ task }) => task);
    try {
      const ids = await this.#send(tasks, { wait: simplyWait, isRefusedSoon: !isAlone });
      singles.forEach(({ resolve }, i) => {
        resolve(ids[i] as string);
      });
    } catch (error) {
      const problem = problemOf(error);
      if (isAlone || !refusals.has(problem.code)) for (const { reject } of singles) reject(errorOf(problem));
      else for (const each of singles) void this.#ask([each]);
    }
  }
}

/** What cannot be sent, or is large, counts as endless, so that it goes at once and alone. */
function copyOf(task: TaskInput): { readonly copy: unknown; readonly bytes: number } {
  try {
    const copy = plain(task, { depthMax: DEPTH_MAX, bytesMax: TOGETHER_BYTES_MAX });
    return { copy, bytes: valueBytes(copy) };
  } catch {
    return { copy: task, bytes: Infinity };
  }
}
