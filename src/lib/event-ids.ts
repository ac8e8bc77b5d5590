/** A listener's position among the events of an actor's name. As text, it is the id of the last event before it. */

export interface EventPosition {
  readonly series: number;
  /** How many events of the series are behind it. With 0, it is before the first series that has at least this id. */
  readonly count: number;
}

const EVENT_ID_PATTERN = /^\d{1,15}-\d{1,15}$/;
export const EVENT_ID_PROBLEM = 'must be the id of an event';

export function isEventId(id: unknown): id is string {
  return typeof id === 'string' && EVENT_ID_PATTERN.test(id);
}

export function eventIdOf({ series, count }: EventPosition): string {
  return `${series}-${count}`;
}

export function positionOf(id: string): EventPosition {
  const [series = 0, count = 0] = id.split('-').map(Number);
  return { series, count };
}

export function isEarlier(one: string, other: string): boolean {
  if (one === other) return false;
  const [a, b] = [positionOf(one), positionOf(other)];
  return (a.series - b.series || a.count - b.count) < 0;
}
