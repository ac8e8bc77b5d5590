/**
 * Steps that wait for callbacks, written one below the other. Each goes on in the very turn in which its answer comes, which a
 * promise would not do: a state that has settled may have changed by the next turn.
 */
import type { Unavailable } from './ports.ts';

type Ask = (done: (answer: unknown) => void) => void;
export type Steps<T> = Generator<Ask, T, unknown>;

/** Ends the steps in which it is thrown. Its message is the reason; without one, nothing is wrong. */
export class GivenUp extends Error {}

/** Asks, and goes on with the answer. */
export function* answerTo<T>(ask: (done: (answer: T) => void) => void): Steps<T> {
  return (yield ask) as T;
}

/** The outcome, if there is one now; if not, the steps end. */
export function available<T extends { readonly kind: string; readonly reason?: string }>(
  outcome: T,
): Exclude<T, { readonly kind: 'unavailable' }> {
  if (outcome.kind === 'unavailable') throw new GivenUp(outcome.reason);
  return outcome as Exclude<T, { readonly kind: 'unavailable' }>;
}

/** What the steps return, or why they were given up. The steps around them go on either way. */
export function* attempt<T>(steps: Steps<T>): Steps<T | Unavailable> {
  try {
    return yield* steps;
  } catch (error) {
    if (!(error instanceof GivenUp)) throw error;
    return { kind: 'unavailable', reason: error.message };
  }
}

/** Runs `step` for each item in order, `lanes` at a time, until one throws. That is thrown on when those under way have ended. */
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

/** `done` is told what the steps return. Steps that may be given up belong in an `attempt`. */
export function run<T>(steps: Steps<T>, done: (result: T) => void): void {
  const goOn = (answer: unknown): void => {
    const step = steps.next(answer);
    if (step.done === true) done(step.value);
    else step.value(goOn);
  };
  goOn(undefined);
}
