/**
 * Refuses what a step does to its actor. A replay does not run the step again, so an event, or a change of the state, of a reminder or of
 * the actor's end, would be lost after any wait or crash.
 *
 * The state is a plain object, since a proxy would slow down every call, and `structuredClone` refuses one. So the guard compares copies
 * of it while a step runs. Another branch of the method may rightly change the state meanwhile. That happens in a turn of the method: the
 * microtasks after it has begun a step or wait, or has got the end of one. A change at any other time is taken for that of a step.
 */
import { invalidField } from '../domain/base/errors.ts';
import { errorMessage } from '../lib/error-message.ts';
import { storedStateOf, type ActorCode } from './code.ts';

export interface GuardHost {
  /** The name of the step that the calling code belongs to. */
  currentStep(): string | undefined;
  afterMicrotasks(run: () => void): void;
  /** Rejects the call where no `catch` of the method sees it. */
  reject(error: Error): void;
}

/** The comparisons stop after copying this much JSON, so that a large state with many steps does not block the agent. */
const COPIED_LENGTH_MAX = 8_000_000;
const REMEDY =
  'a step does not run again after a wait or a crash, so return a value from it, and act on that afterwards';

export class StepGuard {
  readonly #code: ActorCode;
  readonly #state: object;
  readonly #host: GuardHost;
  /** The names of the steps whose functions are running. */
  readonly #running: string[] = [];
  /** Each starts a step that waits for the end of the open turns. */
  readonly #waiting: (() => void)[] = [];
  #openTurns = 0;
  /** What the state must remain. Null during a turn of the method, and while no step runs. */
  #expected: string | null = null;
  #copiedLength = 0;

  constructor(code: ActorCode, state: object, host: GuardHost) {
    this.#code = code;
    this.#state = state;
    this.#host = host;
  }

  /** Rejects the call, and throws, if a step uses this member of the method's context. */
  refuseInStep(member: 'end' | 'emit' | 'reminders'): void {
    const step = this.#host.currentStep();
    if (step === undefined) return;
    const error = invalidField(member, `must not be used inside step ${step}; ${REMEDY}`);
    this.#host.reject(error);
    throw error;
  }

  /** Begins a step or wait, and notes the turns that the method has now and at its end. */
  begin(start: () => Promise<unknown>): Promise<unknown> {
    if (this.#host.currentStep() !== undefined) return start();
    this.#openTurn();
    const promise = start();
    const ended = (): void => {
      this.#compare();
      this.#openTurn();
    };
    if (promise.constructor === Promise) return promise.finally(ended);
    // The journal's own `then` would conclude that the method awaits the promise.
    void Promise.prototype.then.call(promise, ended, ended);
    return promise;
  }

  /** Wraps the function of a step. */
  watched(name: string, fn: (info: unknown) => unknown): typeof fn {
    return async (info: unknown): Promise<unknown> => {
      // The function begins after the method's turn, so that its first changes cannot pass for the method's own.
      while (this.#openTurns > 0)
        await new Promise<void>((resolve) => {
          this.#waiting.push(resolve);
        });
      this.#expected ??= this.#copy();
      this.#running.push(name);
      try {
        return await fn(info);
      } finally {
        this.#compare();
        this.#running.splice(this.#running.indexOf(name), 1);
        if (this.#running.length === 0) this.#expected = null;
      }
    };
  }

  #openTurn(): void {
    this.#openTurns += 1;
    this.#expected = null;
    this.#host.afterMicrotasks(() => {
      this.#openTurns -= 1;
      if (this.#openTurns > 0) return;
      if (this.#running.length > 0) this.#expected = this.#copy();
      for (const start of this.#waiting.splice(0)) start();
    });
  }

  #compare(): void {
    const expected = this.#expected;
    if (expected === null || (this.#copy() ?? expected) === expected) return;
    const [first, ...others] = this.#running;
    const steps = others.length === 0 ? `step ${first}` : `step ${first} and ${others.length} more`;
    this.#host.reject(invalidField('state', `was changed while ${steps} ran; ${REMEDY}`));
  }

  #copy(): string | null {
    if (this.#copiedLength > COPIED_LENGTH_MAX) return null;
    try {
      const text = JSON.stringify(storedStateOf(this.#code, this.#state));
      this.#copiedLength += text.length;
      return text;
    } catch (error) {
      // The state need not be storable until the method returns.
      return errorMessage(error);
    }
  }
}
