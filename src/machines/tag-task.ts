/** Lets a machine tag the task of its instance. */
import { checkTags } from '../domain/tags/tags.ts';
import { addEffect } from './action-effects.ts';

/**
 * An action for `setup({ actions: { tagTask } })`. It adds its `params` to the task's tags, by which filters find the instance. These are
 * unrelated to XState's state tags. In a live XState actor it does nothing. Throws `INVALID` for a malformed tag.
 */
export function tagTask(_: unknown, tags: readonly string[]): void {
  checkTags(tags);
  addEffect({ kind: 'tag', tags: [...tags] });
}
