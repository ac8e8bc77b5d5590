/** The fleet's state in a few words. */
import type { Status } from '../api/shapes.ts';

export function isAllPaused({ pauses }: Pick<Status, 'pauses'>): boolean {
  return pauses.some(({ name }) => name === '*');
}

/** `healthy`, `paused`, `degraded and paused`, `healthy, partly paused` */
export function healthText(status: Pick<Status, 'health' | 'pauses'>): string {
  const { health, pauses } = status;
  if (isAllPaused(status)) return health === 'healthy' ? 'paused' : `${health} and paused`;
  return pauses.length === 0 ? health : `${health}, partly paused`;
}
