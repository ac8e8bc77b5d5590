/** Which lists of tasks the archive can add to. The leader, the command and the console share the rule. */

interface Search {
  readonly status?: string | undefined;
  readonly diverged?: unknown;
  readonly unread?: unknown;
}

/** Archived runs have completed or were cancelled, and only open tasks match `diverged` and `unread`. */
export function mayMatchArchived({ status, diverged, unread }: Search): boolean {
  if ((diverged ?? unread) !== undefined) return false;
  return status === undefined || status === 'completed' || status === 'cancelled';
}
