/**
 * Sequential code over callbacks, written as generators. A step resumes synchronously when its callback fires. A promise would
 * resume later, by which time a settled state may have changed.
 */
import type { Clock, Unavailable } from './ports.ts';

type Ask = (done: (answer: unknown) => void) => void;
export type Coroutine<T> = Generator<Ask, T, unknown>;

/** Aborts the steps that throw it. The message is the reason; an empty message means that nothing is wrong. */
export class Abandoned extends Error {
  /** As in `Unavailable`. */
  readonly missingKey: string | undefined;

  constructor(reason?: string, missingKey?: string) {
    super(reason);
    this.missingKey = missingKey;
  }
}

/** Calls `ask`, and resumes with the value passed to its callback. */
export function* answerTo<T>(ask: (done: (answer: T) => void) => void): Coroutine<T> {
  return (yield ask) as T;
}

/** Returns the outcome, or throws `Abandoned` if it is `unavailable`. */
export function available<
  T extends { readonly kind: string; readonly reason?: string; readonly missingKey?: string },
>(outcome: T): Exclude<T, { readonly kind: 'unavailable' }> {
  if (outcome.kind === 'unavailable') throw new Abandoned(outcome.reason, outcome.missingKey);
  return outcome as Exclude<T, { readonly kind: 'unavailable' }>;
}

/** Runs the steps, turning `Abandoned` into an `unavailable` outcome. */
export function* attempt<T>(steps: Coroutine<T>): Coroutine<T | Unavailable> {
  try {
    return yield* steps;
  } catch (error) {
    if (!(error instanceof Abandoned)) throw error;
    const { message: reason, missingKey } = error;
    return { kind: 'unavailable', reason, ...(missingKey !== undefined && { missingKey }) };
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

/** Work that can pause at each `yield`. */
export type Pausable<T> = Generator<undefined, T>;

/** Lets the process do other work between two steps. */
export function* paced<T>(steps: Pausable<T>, clock: Pick<Clock, 'setTimeout'>): Coroutine<T> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    yield (done) => clock.setTimeout(() => done(null), 0);
  }
}

export function atOnce<T>(steps: Pausable<T>): T {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}
