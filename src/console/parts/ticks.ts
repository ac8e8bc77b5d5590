/**
 * A list's selection: either specific rows, or all that match the filter, loaded or not. Deselecting one row from "all" leaves
 * the other loaded rows selected.
 */
export interface Ticks {
  readonly isAll: boolean;
  /** The selected keys, unless `isAll`. */
  readonly keys: ReadonlySet<string>;
}

export const noTicks: Ticks = { isAll: false, keys: new Set() };
export const allTicks: Ticks = { isAll: true, keys: new Set() };

export function isTicked({ isAll, keys }: Ticks, key: string): boolean {
  return isAll || keys.has(key);
}

/** Toggles one row, or the range starting at `from`, as with Shift. `listed` holds the loaded keys in order. */
export function turn(
  ticks: Ticks,
  key: string,
  { listed, from = key }: { readonly listed: readonly string[]; readonly from?: string | undefined },
): Ticks {
  const keys = new Set(ticks.isAll ? listed : ticks.keys);
  const [first = 0, last = 0] = [listed.indexOf(from), listed.indexOf(key)].sort((a, b) => a - b);
  const isOn = !keys.has(key);
  for (const each of first < 0 ? [key] : listed.slice(first, last + 1)) {
    if (isOn) keys.add(each);
    else keys.delete(each);
  }
  return { isAll: false, keys };
}

/** The number of selected rows. */
export function countTicks({ isAll, keys }: Ticks, total: number): number {
  return isAll ? total : keys.size;
}
