/**
 * Sequential code over callbacks, written as generators. A step resumes synchronously when its callback fires. A promise would
 * resume later, by which time a settled state may have changed.
 */
import type { Unavailable } from './ports.ts';

type Ask = (done: (answer: unknown) => void) => void;
export type Steps<T> = Generator<Ask, T, unknown>;

/** Aborts the steps that throw it. The message is the reason; an empty message means that nothing is wrong. */
export class GivenUp extends Error {}

/** Calls `ask`, and resumes with the value passed to its callback. */
export function* answerTo<T>(ask: (done: (answer: T) => void) => void): Steps<T> {
  return (yield ask) as T;
}

/** Returns the outcome, or throws `GivenUp` if it is `unavailable`. */
export function available<T extends { readonly kind: string; readonly reason?: string }>(
  outcome: T,
): Exclude<T, { readonly kind: 'unavailable' }> {
  if (outcome.kind === 'unavailable') throw new GivenUp(outcome.reason);
  return outcome as Exclude<T, { readonly kind: 'unavailable' }>;
}

/** Runs the steps, turning `GivenUp` into an `unavailable` outcome. */
export function* attempt<T>(steps: Steps<T>): Steps<T | Unavailable> {
  try {
    return yield* steps;
  } catch (error) {
    if (!(error instanceof GivenUp)) throw error;
    return { kind: 'unavailable', reason: error.message };
  }
}

/** Runs `step` for each item in order, `lanes` at a time. Stops at the first error, and rethrows it once running steps end. */
export function* inLanes<T>(
  items: IterableIterator<T>,
  lanes: number,
  step: (item: T) => Steps<void>,
): Steps<void> {
  const errors: unknown[] = [];
  function* lane(): Steps<void> {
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

/** Runs the steps and passes their result to `done`. Wrap steps that may throw `GivenUp` in `attempt`. */
export function run<T>(steps: Steps<T>, done: (result: T) => void): void {
  const goOn = (answer: unknown): void => {
    const step = steps.next(answer);
    if (step.done === true) done(step.value);
    else step.value(goOn);
  };
  goOn(undefined);
}
