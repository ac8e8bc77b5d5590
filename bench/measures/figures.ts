/** Statistics over repeated measurements. */

export interface Spread {
  readonly median: number;
  readonly least: number;
  readonly most: number;
}

/** The quantile at `share`, or NaN for an empty list. */
export function quantile(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? NaN;
}

export function spreadOf(values: readonly number[]): Spread {
  return { median: quantile(values, 0.5), least: Math.min(...values), most: Math.max(...values) };
}

/** Rounds to three significant digits. */
export function rounded(value: number): number {
  return Number(value.toPrecision(value >= 100 ? Math.ceil(Math.log10(value + 1)) : 3));
}

/** Compares values from the same round, so that a slowdown of the machine affects both alike. */
export function ratiosOf(ours: readonly number[], theirs: readonly number[]): readonly number[] {
  return ours.flatMap((value, i) => {
    const other = theirs[i];
    return other === undefined ? [] : [value / other];
  });
}

/** Runs the contestants round-robin: ours, rival, limit, ours … The first round is only a warm-up. */
export async function inTurns<Value>(
  rounds: number,
  asked: ReadonlyMap<string, () => Promise<Value>>,
): Promise<ReadonlyMap<string, readonly Value[]>> {
  const found = new Map(Array.from(asked.keys(), (name) => [name, [] as Value[]]));
  for (let round = 0; round <= rounds; round += 1) {
    for (const [name, ask] of asked) {
      const value = await ask();
      if (round > 0) found.get(name)?.push(value);
    }
  }
  return found;
}
