/** Arranges the regions of a parallel state in rows or columns that fill a rectangle. */
import type { Extent } from './sizes.ts';

export interface Tiling<Item> extends Extent {
  /** In the order of the regions. A cell is at least as large as its item. */
  readonly cells: readonly (Extent & { readonly item: Item; readonly x: number; readonly y: number })[];
}

const GAP = 8;
/** With more regions, trying every combination of their layouts would take too long. */
const MIXED_MAX = 6;

/** The scale at which something fills the space. */
export function fitOf({ width, height }: Extent, space: Extent): number {
  return Math.min(space.width / Math.max(1, width), space.height / Math.max(1, height));
}

/** The alternative that can be shown largest; among similar ones, the most compact. There must be one. */
export function bestFit<Each extends Extent>(alternatives: readonly Each[], space: Extent): Each {
  const scoreOf = (each: Each): number => fitOf(each, space) / (1 + each.width * each.height) ** 0.15;
  return alternatives.reduce((best, each) => (scoreOf(each) > scoreOf(best) ? each : best));
}

/** The best arrangement in rows, and the best in columns. `choices`: the alternative sizes of each region. */
export function tilings<Item extends Extent>(
  choices: readonly (readonly Item[])[],
  space: Extent,
): Tiling<Item>[] {
  const combinations =
    choices.length > MIXED_MAX
      ? [choices.map((each) => bestFit(each, space))]
      : choices.reduce<Item[][]>(
          (all, each) => all.flatMap((some) => each.map((one) => [...some, one])),
          [[]],
        );
  const groupings = combinations.flatMap(groupingsOf);
  return [true, false].map((isRows) =>
    bestFit(
      groupings.map((groups) => stacked(groups, isRows)),
      space,
    ),
  );
}

/** Groups of equal length, and the first item alone beside all others. */
function groupingsOf<Item>(items: readonly Item[]): Item[][][] {
  const even = items.map((_, index) => {
    const length = index + 1;
    return Array.from({ length: Math.ceil(items.length / length) }, (__, group) =>
      items.slice(group * length, (group + 1) * length),
    );
  });
  return items.length > 2 ? [...even, [items.slice(0, 1), items.slice(1)]] : even;
}

/** Each group is a row or a column, stretched to the length of the longest. */
function stacked<Item extends Extent>(groups: readonly (readonly Item[])[], isRows: boolean): Tiling<Item> {
  const [along, across] = isRows ? (['width', 'height'] as const) : (['height', 'width'] as const);
  const lengthOf = (group: readonly Item[]): number =>
    group.reduce((sum, item) => sum + item[along] + GAP, -GAP);
  const length = Math.max(...groups.map(lengthOf));
  const cells: Tiling<Item>['cells'][number][] = [];
  let offset = 0;
  for (const group of groups) {
    const depth = Math.max(...group.map((item) => item[across]));
    const extra = (length - lengthOf(group)) / group.length;
    let position = 0;
    for (const item of group) {
      const size = item[along] + extra;
      cells.push(
        isRows
          ? { item, x: position, y: offset, width: size, height: depth }
          : { item, x: offset, y: position, width: depth, height: size },
      );
      position += size + GAP;
    }
    offset += depth + GAP;
  }
  const total = offset - GAP;
  return isRows ? { width: length, height: total, cells } : { width: total, height: length, cells };
}
