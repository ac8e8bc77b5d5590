/** What a headline adds to the fleet's health while work is paused. */
import type { StatusView } from '../../wire/views/views.ts';

/** Empty if nothing is paused. */
export function pauseNote({ pauses }: Pick<StatusView, 'pauses'>): string {
  if (pauses.length === 0) return '';
  return pauses.some(({ name }) => name === '*') ? ', all work paused' : ', partly paused';
}
