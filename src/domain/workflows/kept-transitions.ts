/**
 * The log `transitions` has copies of the transitions in a long history, so that other events do not push them out. The leader makes them
 * when it moves the history to the value stream. So `apply` has no part in it, and a short history costs nothing more.
 */
import { formatFor } from '../base/format-table.ts';
import type { FleetState, Task } from '../base/state.ts';
import { indexOf } from '../base/task-index.ts';
import { logRangeOf, tailOf } from '../values/logs.ts';
import { segmentsOf } from '../values/segments.ts';
import { isTransition } from './history.ts';

/** An item of a history. */
export interface NumberedItem {
  readonly number: number;
  readonly text: string;
}

/** Transitions are copied once this many items have not been searched. It is about as many as a list of transitions must search itself. */
const UNSEARCHED_MAX = 256;

/** The number of the first item of the history whose transition, if it is one, has no copy yet. */
export function searchedUpTo(task: Task): number {
  // A task that has been a row of the archive has all its copies in the tail.
  const last = tailOf(task, 'transitions').items.at(-1);
  if (last !== undefined) return originalOf(last).number + 1;
  return segmentsOf(task, 'transitions').findLast(({ parts }) => parts.length > 0)?.upTo ?? 0;
}

export function needsCopies({ format }: FleetState, task: Task): boolean {
  const mayHaveAny =
    (task.durable?.states.length ?? 0) > 0 || (indexOf(task) ?? task.logs?.transitions) !== undefined;
  return (
    format >= formatFor.transitions &&
    mayHaveAny &&
    logRangeOf(task, 'history').end - searchedUpTo(task) >= UNSEARCHED_MAX
  );
}

/** The copies of the transitions among these items of a history, of which the first has the number `first`. */
export function copiesOf(first: number, items: readonly string[], from: number): string[] {
  return items.flatMap((text, i) => (first + i >= from && isTransition(text) ? `${first + i} ${text}` : []));
}

export function originalOf(copy: string): NumberedItem {
  const cut = copy.indexOf(' ');
  return { number: Number(copy.slice(0, cut)), text: copy.slice(cut + 1) };
}
