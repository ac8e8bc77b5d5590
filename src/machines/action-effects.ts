/** Lets Conclave's own actions add to the effects of the transition that is being taken. XState calls an action synchronously within it. */
import type { StepEffect } from './effects.ts';

let current: StepEffect[] | undefined;

/** Does nothing in a live XState actor. */
export function addEffect(effect: StepEffect): void {
  current?.push(effect);
}

export function collectingEffects(effects: StepEffect[], run: () => void): void {
  const outer = current;
  current = effects;
  try {
    run();
  } finally {
    current = outer;
  }
}
