/** Lets Conclave's own actions add to the effects of the transition that is being taken. XState calls an action synchronously within it. */
import type { StepEffect } from './effects.ts';
import type { References } from './references.ts';

interface Collector {
  readonly effects: StepEffect[];
  readonly references: References;
}

let current: Collector | undefined;

/** Does nothing in a live XState actor. */
export function addEffect(effect: StepEffect | ((references: References) => StepEffect)): void {
  current?.effects.push(typeof effect === 'function' ? effect(current.references) : effect);
}

export function collectingEffects(collector: Collector, run: () => void): void {
  const outer = current;
  current = collector;
  try {
    run();
  } finally {
    current = outer;
  }
}
