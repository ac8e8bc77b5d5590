/** Lets a machine tag the task of its instance. */
import { checkTags } from '../domain/tags/tags.ts';
import type { StepEffect } from './effects.ts';

/** The effects of the transition that is being taken. XState calls an action synchronously within it. */
let current: StepEffect[] | undefined;

/**
 * An action for `setup({ actions: { tagTask } })`. It adds its `params` to the tags by which lists find the instance, which have nothing
 * to do with the tags of states. In a live XState actor it does nothing. Throws `INVALID` for a malformed tag.
 */
export function tagTask(_: unknown, tags: readonly string[]): void {
  checkTags(tags);
  current?.push({ kind: 'tag', tags: [...tags] });
}

export function collectingTags(effects: StepEffect[], run: () => void): void {
  const outer = current;
  current = effects;
  try {
    run();
  } finally {
    current = outer;
  }
}
