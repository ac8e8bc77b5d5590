/**
 * The types whose timers wait for a source are those to which its current version has sent messages. A new version inherits the types of
 * the former one until it has read what was published before it began, since a deployment is a common reason for being behind.
 */
import type { DecisionContext } from '../base/decision.ts';
import { currentAttempt, type Task } from '../base/state.ts';
import { ranVersion } from '../versions/task-versions.ts';
import type { FedType, StoredSource } from './sources-model.ts';

/** The list after a commit that sends to these types, or null if it stays the same. */
export function feedsAfter(
  { feeds = [] }: StoredSource,
  task: Task,
  types: ReadonlySet<string>,
  deliveredUntil: number,
): FedType[] | null {
  const version = ranVersion(task);
  const hasCaughtUp = deliveredUntil >= (currentAttempt(task)?.assignedAt ?? 0);
  const kept = feeds.filter((each) => each.version === version || !(hasCaughtUp || types.has(each.type)));
  const added = [...types].filter((type) => !kept.some((each) => each.type === type));
  if (kept.length === feeds.length && added.length === 0) return null;
  return [...kept, ...added.map((type) => ({ type, version }))];
}

export function hasInheritedFeeds({ feeds = [] }: StoredSource, task: Task): boolean {
  return feeds.some(({ version }) => version !== ranVersion(task));
}

/** An agent without the feature never says that it has caught up, so no timer may wait for it. */
export function reviewFeeds(context: DecisionContext, { name, task: id, feeds }: StoredSource): void {
  const task = feeds && context.state.tasks.peek(id);
  const attempt = task && currentAttempt(task);
  const member = attempt?.end === null ? context.state.members.get(attempt.agent) : undefined;
  if (member !== undefined && context.featuresOf?.(member)?.includes('streamTimes') === false)
    context.emit({ type: 'source.fed', id: name, feeds: [] });
}
