/**
 * Scopes: the names by which limits and pauses select tasks. `*` is all tasks, `type:scan` and `capability:gpu` select by
 * requirement, `tenant:acme` is one group, and `tenant:*` is each group of that kind.
 */
import type { TaskSpec } from '../base/events.ts';

/** The fields of a task that determine its scopes. */
export type Scoped = Pick<TaskSpec, 'type' | 'requiredCapabilities' | 'options'>;

export const EVERYTHING = '*';

export function groupOf({ options }: Scoped): string | undefined {
  return options?.group;
}

/** What one start of the task uses of a rate limit. */
export function costOf({ options }: Scoped): number {
  return options?.cost ?? 1;
}

/** The scopes that all tasks with this requirement are in, whatever their group. */
export function sharedScopesOf(type: string, capabilities: readonly string[]): string[] {
  return [EVERYTHING, `type:${type}`, ...capabilities.map((each) => `capability:${each}`)];
}

/** `tenant:*` for `tenant:acme`. */
export function kindScopeOf(group: string): string {
  return `${group.slice(0, group.indexOf(':'))}:*`;
}

/** Every scope that the task is in. */
export function scopesOf(task: Scoped): string[] {
  const shared = sharedScopesOf(task.type, task.requiredCapabilities);
  const group = groupOf(task);
  return group === undefined ? shared : [...shared, group, kindScopeOf(group)];
}

/** Whether the task is of this group, or of this kind of groups. */
export function isInGroupScope(task: Scoped, scope: string): boolean {
  const group = groupOf(task);
  return group !== undefined && (isKindScope(scope) ? kindScopeOf(group) : group) === scope;
}

export function isKindScope(scope: string): boolean {
  return scope.endsWith(':*');
}

/** Whether the scope names a group or a kind of groups. */
export function isGroupScope(scope: string): boolean {
  return scope !== EVERYTHING && !scope.startsWith('type:') && !scope.startsWith('capability:');
}

/** The scope in which a limit of `scope` counts this task: a limit of a kind counts each group separately. */
export function countedScopeOf(scope: string, task: Scoped): string {
  return isKindScope(scope) ? (groupOf(task) ?? scope) : scope;
}
