/**
 * The tags of a task. They are kept in three places: those of its submission are an option, and those that it has added or inherited
 * are fields that most tasks lack. No tag is ever removed.
 */
import { invalidField } from '../base/errors.ts';
import type { Task } from '../base/state.ts';
import { INHERITED_TAGS_MAX, isTag, TAG_RULE } from '../base/tag-rules.ts';

const none: readonly string[] = [];

export function ownTagsOf({ spec, addedTags }: Task): readonly string[] {
  return joined(spec.options?.tags, addedTags);
}

/** The tags by which the task is found: the inherited ones, and then its own. */
export function tagsOf(task: Task): readonly string[] {
  return joined(task.inheritedTags, ownTagsOf(task));
}

function joined(first = none, second = none): readonly string[] {
  if (first.length === 0) return second;
  return second.length === 0 ? first : [...new Set([...first, ...second])];
}

/**
 * Gives a new task the tags of its parent, starter or predecessor. `apply` copies them, so a wide fan-out writes none to the ledger.
 * In a very deep tree or long chain, the outermost tags and the nearest stay, and those between are evicted.
 */
export function inheritTags(task: Task, source: Task): void {
  const nearest = ownTagsOf(source);
  const all = joined(source.inheritedTags?.slice(0, INHERITED_TAGS_MAX - nearest.length), nearest);
  const inherited = all.filter((tag) => task.spec.options?.tags?.includes(tag) !== true);
  if (inherited.length > 0) task.inheritedTags = inherited;
}

/** For the tags that a task's code adds. Throws `INVALID`. */
export function checkTags(tags: unknown): void {
  if (!Array.isArray(tags)) throw invalidField('tags', 'must be a list');
  const wrong = tags.findIndex((each) => !isTag(each));
  if (wrong >= 0) throw invalidField(`tags.${wrong}`, `must be ${TAG_RULE}`);
}

/** Tags are stored and compared in NFC, so that `ü` is the same however it was typed. */
export function normalTag(tag: string): string {
  const normal = tag.normalize('NFC');
  // A few characters grow in NFC.
  return normal.length > tag.length ? tag : normal;
}

export function distinctTags(tags: readonly string[]): string[] {
  return [...new Set(tags.map(normalTag))];
}
