/**
 * Lays out the agents of one kind as small squares. Each agent is a column of slots, fullest first, so the filled staircase
 * shows the load. Suspect and dead agents come last. In large fleets a square represents several slots, at the same scale in
 * every row.
 */
import type { Overview } from '../../api/shapes.ts';

export type Kind = Overview['kinds'][number];

/** What one square represents. */
export interface Grain {
  /** Agents in one column. */
  readonly agents: number;
  /** Slots of one agent in one square. */
  readonly slots: number;
}

export interface Block {
  readonly of: 'task' | 'capacity' | 'warn' | 'bad';
  /** In squares, from the left and from the top. */
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export interface Stair {
  readonly columns: number;
  readonly rows: number;
  readonly blocks: readonly Block[];
}

const COLUMNS_MAX = 96;
const ROWS_MAX = 5;
const steps = [1, 2, 3, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500] as const;

export function grainOf(kinds: readonly Kind[]): Grain {
  const most = Math.max(1, ...kinds.map(({ agents }) => agents));
  const tallest = Math.max(1, ...kinds.map(({ sizes }) => sizes.length));
  return {
    agents: steps.find((step) => most / step <= COLUMNS_MAX) ?? Math.ceil(most / COLUMNS_MAX),
    slots: Math.ceil(tallest / ROWS_MAX),
  };
}

export function stairOf({ filled, sizes, suspect, dead }: Kind, grain: Grain): Stair {
  const rows = Math.max(1, Math.ceil(sizes.length / grain.slots));
  const blocks: Block[] = [];
  let columns = 0;
  for (let row = 0; row < rows; row += 1) {
    const size = squaresOf(sizes, row, grain);
    const used = Math.min(size, squaresOf(filled, row, grain));
    const at = { y: rows - 1 - row, height: 1 };
    if (used > 0) blocks.push({ of: 'task', x: 0, width: used, ...at });
    if (size > used) blocks.push({ of: 'capacity', x: used, width: size - used, ...at });
    columns = Math.max(columns, size);
  }
  for (const [of, slots] of [
    ['warn', suspect],
    ['bad', dead],
  ] as const) {
    if (slots === 0) continue;
    const width = Math.ceil(slots / (grain.agents * grain.slots * rows));
    const x = columns === 0 ? 0 : columns + 1;
    blocks.push({ of, x, y: 0, width, height: rows });
    columns = x + width;
  }
  return { columns, rows, blocks };
}

/** The number of columns in a row of squares. `stair[n]` counts the agents with more than n slots, averaged here over the row. */
function squaresOf(stair: readonly number[], row: number, { agents, slots }: Grain): number {
  const steps = stair.slice(row * slots, (row + 1) * slots);
  return Math.ceil(steps.reduce((all, each) => all + each, 0) / (agents * slots));
}
