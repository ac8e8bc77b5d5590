/**
 * Sequential code over callbacks, written as generators. A step resumes synchronously when its callback fires. A promise would
 * resume later, by which time a settled state may have changed.
 */
import type { Unavailable } from './ports.ts';

type Ask = (done: (answer: unknown) => void) => void;
export type Coroutine<T> = Generator<Ask, T, unknown>;

/** Aborts the steps that throw it. The message is the reason; an empty message means that nothing is wrong. */
export class Abandoned extends Error {}

/** Calls `ask`, and resumes with the value passed to its callback. */
export function* answerTo<T>(ask: (done: (answer: T) => void) => void): Coroutine<T> {
  return (yield ask) as T;
}

/** Returns the outcome, or throws `Abandoned` if it is `unavailable`. */
export function available<T extends { readonly kind: string; readonly reason?: string }>(
  outcome: T,
): Exclude<T, { readonly kind: 'unavailable' }> {
  if (outcome.kind === 'unavailable') throw new Abandoned(outcome.reason);
  return outcome as Exclude<T, { readonly kind: 'unavailable' }>;
}

/** Runs the steps, turning `Abandoned` into an `unavailable` outcome. */
export function* attempt<T>(steps: Coroutine<T>): Coroutine<T | Unavailable> {
  try {
    return yield* steps;
  } catch (error) {
    if (!(error instanceof Abandoned)) throw error;
    return { kind: 'unavailable', reason: error.message };
  }
}

/** Runs `step` for each item in order, `lanes` at a time. Stops at the first error, and rethrows it once running steps end. */
export function* inLanes<T>(
  items: IterableIterator<T>,
  lanes: number,
  step: (item: T) => Coroutine<void>,
): Coroutine<void> {
  const errors: unknown[] = [];
  function* lane(): Coroutine<void> {
    try {
      for (const item of items) {
        if (errors.length > 0) return;
        yield* step(item);
      }
    } catch (error) {
      errors.push(error);
    }
  }
  yield (done) => {
    let running = lanes;
    const ended = (): void => {
      running -= 1;
      if (running === 0) done(null);
    };
    for (let i = 0; i < lanes; i += 1) run(lane(), ended);
  };
  if (errors.length > 0) throw errors[0];
}

/** Runs the steps and passes their result to `done`. Wrap steps that may throw `Abandoned` in `attempt`. */
export function run<T>(steps: Coroutine<T>, done: (result: T) => void): void {
  const goOn = (answer: unknown): void => {
    const step = steps.next(answer);
    if (step.done === true) done(step.value);
    else step.value(goOn);
  };
  goOn(undefined);
}
