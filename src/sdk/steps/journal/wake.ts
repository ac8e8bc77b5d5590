/** What wakes a task whose branches all wait. */
import { NOTE_LENGTH_MAX, WAKE_TYPES_MAX } from '../../../domain/base/workflow-bounds.ts';
import { firstCharacters } from '../../../lib/cut-text.ts';
import type { Wake } from '../../../wire/messages/workflows.ts';
import type { OpenWait } from './operation.ts';

const NOTES_MAX = 5;

/** `open` has the keys of the task's open children and votes. */
export function wakeOf(waits: readonly OpenWait[], open: ReadonlySet<string>): Wake {
  const at = earliestOf(waits);
  const types = new Set(waits.flatMap((wait) => (wait.types === 'any' ? [] : (wait.types ?? []))));
  const takesAny = types.size > WAKE_TYPES_MAX || waits.some((wait) => wait.types === 'any');
  const owners = waits.filter(({ keys }) => keys !== undefined);
  // Children of another wait, or of a step that a deployment removed, must not hold one up.
  const ownsAll =
    owners.length === 1 &&
    open.size > 0 &&
    owners[0]?.keys?.().filter((key) => open.has(key)).length === open.size;
  const children = owners.length === 0 ? 'none' : ownsAll ? 'all' : 'any';
  return { ...(at === Infinity ? {} : { at }), messages: takesAny ? 'any' : [...types], children };
}

export function earliestOf(waits: readonly OpenWait[]): number {
  return waits.reduce((at, { until = Infinity }) => Math.min(at, until), Infinity);
}

export function noteOf(waits: readonly OpenWait[]): string {
  const more = waits.length > NOTES_MAX ? [`and ${waits.length - NOTES_MAX} more`] : [];
  return firstCharacters(
    [...waits.slice(0, NOTES_MAX).map(({ note }) => note), ...more].join('; '),
    NOTE_LENGTH_MAX,
  );
}
