/**
 * Tasks that are submitted one by one. Those of one turn travel in one message and are stored together, which costs each a third
 * of what it would cost alone. Each has a verdict of its own all the same: if the fleet refuses them together, it has stored none,
 * and each asks alone.
 */
import { valueBytes } from '../domain/bytes.ts';
import { ConclaveError, errorOf, problemOf, type ErrorCode, type Problem } from '../domain/errors.ts';
import type { Clock, Random } from '../ports.ts';
import { DEPTH_MAX } from '../wire/codec.ts';
import { plain } from '../wire/plain.ts';
import { NOT_DONE, type Caller } from './caller.ts';
import type { TaskInput } from './task.ts';
import { simplyWait } from './wait.ts';

export interface SingleSubmitsOptions {
  readonly clock: Clock;
  readonly random: Pick<Random, 'id'>;
  readonly caller: Pick<Caller, 'call'>;
}

interface Single {
  /** As it was when it was submitted. */
  readonly task: unknown;
  readonly bytes: number;
  readonly resolve: (id: string) => void;
  readonly reject: (error: Error) => void;
}

/** Tasks in one message. */
const TOGETHER_MAX = 200;
/** What they take together: no fleet has a lower limit. */
const TOGETHER_BYTES_MAX = 200_000;
/** What may be wrong with one of them, or be too much for all of them. */
const refusals: ReadonlySet<ErrorCode> = new Set(['INVALID', 'TOO_LARGE', 'CONFLICT', 'LIMIT_REACHED']);

export class SingleSubmits {
  readonly #options: SingleSubmitsOptions;
  #waiting: Single[] = [];
  /** Why nothing is submitted any more; null: it is. */
  #end: Problem | null = null;

  constructor(options: SingleSubmitsOptions) {
    this.#options = options;
  }

  /** The id of the task, once it is stored. Throws what a `submit` of a list with this task alone throws. */
  submit(task: TaskInput): Promise<string> {
    if (this.#end !== null) return Promise.reject(errorOf(this.#end));
    return new Promise((resolve, reject) => {
      const copy = copyOf(task);
      // What cannot be sent, or is large, goes at once and alone: it says so, or holds up no others.
      if (copy === null) void this.#ask([{ task, bytes: Infinity, resolve, reject }]);
      else if (this.#waiting.push({ task: copy.task, bytes: copy.bytes, resolve, reject }) === 1)
        this.#options.clock.setTimeout(() => this.#send(), 0);
    });
  }

  /** What has not been sent, and all that comes, throws this problem. */
  close(why: Problem): void {
    this.#end = why;
    for (const { reject } of this.#waiting.splice(0))
      reject(errorOf({ ...why, message: why.message + NOT_DONE }));
  }

  #send(): void {
    const all = this.#waiting;
    this.#waiting = [];
    for (const group of groupsOf(all)) void this.#ask(group);
  }

  async #ask(singles: readonly Single[]): Promise<void> {
    const { caller, random } = this.#options;
    const isAlone = singles.length === 1;
    try {
      const body = { key: random.id(), tasks: singles.map(({ task }) => task) };
      const answer = await caller.call('submit', body, { wait: simplyWait, isRefusedSoon: !isAlone });
      const ids = 'ids' in answer ? answer.ids : [answer.id];
      if (ids.length !== singles.length)
        throw new ConclaveError('INTERNAL', `${ids.length} ids came for ${singles.length} tasks`);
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

/** In order. */
function groupsOf(singles: readonly Single[]): Single[][] {
  const groups: Single[][] = [];
  let open: Single[] = [];
  let bytes = 0;
  for (const single of singles) {
    if (open.length === 0 || open.length === TOGETHER_MAX || bytes + single.bytes > TOGETHER_BYTES_MAX) {
      open = [];
      groups.push(open);
      bytes = 0;
    }
    open.push(single);
    bytes += single.bytes;
  }
  return groups;
}

/** Null: it cannot be sent together with others. */
function copyOf(task: TaskInput): Pick<Single, 'task' | 'bytes'> | null {
  try {
    const copy = plain(task, { depthMax: DEPTH_MAX, bytesMax: TOGETHER_BYTES_MAX });
    return { task: copy, bytes: valueBytes(copy) };
  } catch {
    return null;
  }
}
