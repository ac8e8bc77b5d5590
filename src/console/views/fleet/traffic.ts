/**
 * Moves the squares that travel along the bands. Each is a task, and they enter at the band's throughput, capped so that they
 * do not overlap. Positions run from 0 to 1 up to the leader, and from 1 to 2 beyond it.
 */

export interface Road {
  readonly key: string;
  readonly perMinute: number;
  /** How many can travel side by side. */
  readonly lanes: number;
  /** Where it begins and ends: 0 and 1, 1 and 2, or 0 and 2. */
  readonly start: number;
  readonly end: number;
  /** Pixels from the task type to the leader, and equally from the leader to the members. */
  readonly length: number;
}

export interface Traveller {
  place: number;
  readonly lane: number;
}

interface Column {
  readonly travellers: Traveller[];
  /** Progress towards the next traveller's entry, from 0 to 1. */
  due: number;
  lane: number;
}

/** Pixels a second. */
const SPEED = 12;
/** Minimum distance between travellers in a lane, in pixels. */
const GAP = 18;

export class Traffic {
  readonly #columns = new Map<string, Column>();

  /** Advances all travellers, and drops those whose road is gone. */
  advance(roads: readonly Road[], seconds: number): void {
    const keys = new Set(roads.map(({ key }) => key));
    for (const key of this.#columns.keys()) if (!keys.has(key)) this.#columns.delete(key);
    for (const road of roads) {
      const column = this.#columns.get(road.key);
      if (column === undefined) this.#columns.set(road.key, filled(road));
      else move(column, road, seconds);
    }
  }

  on(key: string): readonly Traveller[] {
    return this.#columns.get(key)?.travellers ?? [];
  }
}

function move(column: Column, road: Road, seconds: number): void {
  const step = (seconds * SPEED) / road.length;
  const { travellers } = column;
  for (const each of travellers) each.place += step;
  while ((travellers[0]?.place ?? 0) > road.end) travellers.shift();
  column.due += seconds * rateOf(road);
  while (column.due >= 1) {
    column.due -= 1;
    travellers.push({ place: road.start, lane: column.lane });
    column.lane = (column.lane + 1) % road.lanes;
  }
}

/** A road in its steady state, so that a new band does not start empty. */
function filled(road: Road): Column {
  const step = SPEED / road.length / rateOf(road);
  const due = partOf(road.key);
  const column: Column = { travellers: [], due, lane: 0 };
  for (let place = road.start + due * step; place <= road.end; place += step) {
    column.travellers.unshift({ place, lane: column.lane });
    column.lane = (column.lane + 1) % road.lanes;
  }
  return column;
}

/** Travellers per second. */
function rateOf({ perMinute, lanes }: Road): number {
  return Math.min(perMinute / 60, (lanes * SPEED) / GAP);
}

/** A stable phase from 0 to 1 for a key, so that bands do not move in step. */
function partOf(key: string): number {
  let hash = 7;
  for (const letter of key) hash = (hash * 31 + letter.charCodeAt(0)) % 997;
  // The golden ratio spreads similar hashes apart.
  return (hash * 0.618) % 1;
}
