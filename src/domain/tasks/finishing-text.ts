/** Apart from the decisions on unfinished runs, which the command need not load. */
import { namesAndRest } from '../../lib/name-list.ts';
import type { Unfinished } from '../base/events.ts';

/** Completes "finishing the run …". */
export function finishingText({ steps }: Unfinished): string {
  return steps.length === 0
    ? 'continues its cleanup'
    : `runs ${namesAndRest(steps)}, and the steps that follow`;
}
