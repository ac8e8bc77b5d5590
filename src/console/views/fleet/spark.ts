/** SVG paths for a sparkline and its area, in a 100 by 32 box. Null values leave gaps. */

export interface Spark {
  readonly line: string;
  readonly area: string;
}

export const HEIGHT = 32;
/** Margins for the stroke width and above the highest value. */
const TOP = 4;
const FLOOR = HEIGHT - 1;

/** `top` is the minimum of the vertical scale, so that small values are not exaggerated. */
export function sparkOf(values: readonly (number | null)[], top: number): Spark {
  const most = values.reduce<number>((all, value) => Math.max(all, value ?? 0), top);
  const runs: string[][] = [[]];
  for (const [index, value] of values.entries()) {
    const x = values.length < 2 ? 100 : (100 * index) / (values.length - 1);
    if (value === null) runs.push([]);
    else runs.at(-1)?.push(`${rounded(x)} ${rounded(FLOOR - ((FLOOR - TOP) * value) / most)}`);
  }
  const lines = runs.filter(({ length }) => length > 0);
  return {
    line: lines.map((points) => `M${points.join('L')}${points.length === 1 ? 'h0.5' : ''}`).join(''),
    area: lines.map((points) => `M${xOf(points[0])} ${HEIGHT}L${points.join('L')}V${HEIGHT}z`).join(''),
  };
}

function xOf(point = ''): string {
  return point.split(' ')[0] ?? '0';
}

function rounded(value: number): number {
  return Math.round(value * 10) / 10;
}

/** Combines every `size` values into one by sum, mean or last value, ignoring nulls. */
export function grouped(
  values: readonly (number | null)[],
  { size, by }: { readonly size: number; readonly by: 'sum' | 'mean' | 'last' },
): readonly (number | null)[] {
  const groups: (number | null)[] = [];
  for (let at = 0; at < values.length; at += size) {
    const known = values.slice(at, at + size).filter((value) => value !== null);
    const sum = known.reduce((all, value) => all + value, 0);
    const value = by === 'last' ? known.at(-1) : by === 'sum' ? sum : sum / known.length;
    groups.push(known.length === 0 ? null : (value ?? null));
  }
  return groups;
}
