/** Lets Conclave's own actions add to the effects of the transition that is being taken. XState calls an action synchronously within it. */
import type { StepEffect } from './effects.ts';

/** The part of `References` that an action may use. */
export interface ValueSender {
  sent(value: unknown, field: string): unknown;
}

interface Collector {
  readonly effects: StepEffect[];
  readonly references: ValueSender;
}

let current: Collector | undefined;

/** Does nothing in a live XState actor. */
export function addEffect(effect: StepEffect | ((references: ValueSender) => StepEffect)): void {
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
