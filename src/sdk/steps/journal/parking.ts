/**
 * Keeps the handler of a long workflow alive while its task is suspended, so that the next attempt on this agent needs no replay. To the
 * journal, the suspension is then a long pause within one attempt. A handler that could tell the difference is not parked.
 */
import type { RunningTask } from '../../../runtime/agent/attempts/running-task.ts';
import type { ParkedHandler } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { PlainWork } from './plain-work.ts';
import type { Scopes } from './scopes.ts';
import type { JournalParts } from './sequencer.ts';

/** The fields of the handler's task that differ between attempts. */
const ATTEMPT_FIELDS = ['attempt', 'attemptToken', 'fencingToken'] as const;

export class Parking implements ParkedHandler {
  readonly #parts: JournalParts;
  readonly #scopes: Scopes;
  readonly #isReplayed: (attempt: number) => boolean;
  readonly #plainWork = new PlainWork();
  #isRuledOut = false;

  /** `isReplayed` tells the attempts that replay even if the handler is parked. */
  constructor(parts: JournalParts, scopes: Scopes, isReplayed: (attempt: number) => boolean) {
    this.#parts = parts;
    this.#scopes = scopes;
    this.#isReplayed = isReplayed;
  }

  get isPossible(): boolean {
    const { work, attempt } = this.#parts;
    // A library keeps state of its own for each attempt.
    const hasLibrary = work.onOver !== null;
    return !this.#isRuledOut && !this.#plainWork.isFound && !hasLibrary && attempt.cancellation === null;
  }

  /** Runs the handler, and notes what it does that belongs to one attempt. Changes both arguments in place. */
  run<Context extends object>(
    handler: (task: RunningTask, context: Context) => unknown,
    task: RunningTask,
    context: Context,
  ): unknown {
    for (const field of ATTEMPT_FIELDS) {
      const get = (): number => {
        this.ruleOut();
        return this.#parts.attempt.numbers[field];
      };
      Object.defineProperty(task, field, { get, enumerable: true });
    }
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(context)))
      if (typeof value === 'function') Reflect.set(context, name, this.#exempt(name, value as () => unknown));
    return this.#plainWork.start(() => handler(task, context));
  }

  /** Call when the handler has got an outcome, before it reacts. */
  delivered(): void {
    if (!this.#isRuledOut) this.#plainWork.watch();
  }

  ruleOut(): void {
    this.#isRuledOut = true;
  }

  /** Call when the task suspends. Undefined if the handler cannot be parked. */
  park(): ParkedHandler | undefined {
    const { handler } = this.#scopes;
    if (!this.isPossible || handler.replay?.isBehind(this.#parts.attempt.now()) === true) return undefined;
    handler.stop();
    return this;
  }

  canResume(attempt: number): boolean {
    const { operations } = this.#scopes.handler.openWaits();
    // The suspended attempt could not withdraw such a wait.
    const isAborted = operations.some(({ behaviour }) => behaviour.signal?.aborted === true);
    return this.isPossible && !isAborted && !this.#isReplayed(attempt);
  }

  resume(): void {
    this.#parts.late.resumed();
    this.#scopes.handler.restart();
  }

  #exempt(name: string, member: (...args: unknown[]) => unknown): typeof member {
    return (...args) => {
      const { isEnding } = this.#parts.attempt;
      if (isEnding) this.ruleOut();
      const result = this.#plainWork.exempt(() => member(...args), {
        isInStep: this.#scopes.current !== null,
      });
      // It is the only function whose promise is not an outcome.
      if (name === 'save') (result as Promise<void>).then(this.#saved, this.#saved);
      return result;
    };
  }

  readonly #saved = (): void => this.delivered();
}
