/** Lets a machine tag the task of its instance. */
import { checkTags } from '../domain/tags/tags.ts';
import { addEffect } from './action-effects.ts';

/**
 * An action for `setup({ actions: { tagTask } })`. It adds its `params` to the tags by which lists find the instance, which have nothing
 * to do with the tags of states. In a live XState actor it does nothing. Throws `INVALID` for a malformed tag.
 */
export function tagTask(_: unknown, tags: readonly string[]): void {
  checkTags(tags);
  addEffect({ kind: 'tag', tags: [...tags] });
}
