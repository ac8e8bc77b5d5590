/** How many cases of one kind a test tries. `SAMPLES=large` asks for the large number, as the runs of the mutants do. */
export function sample({ small, large }: { readonly small: number; readonly large: number }): number {
  return process.env['SAMPLES'] === 'large' ? large : small;
}

/** The seeds of a sample, counted from 1, so that the small sample is the start of the large one. */
export function seedsOf(sizes: Parameters<typeof sample>[0]): number[] {
  return Array.from({ length: sample(sizes) }, (_, i) => i + 1);
}

/** The number of runs of a costly property: `large` on request, and otherwise the first quarter of them. */
export function runsOf(large: number): number {
  return sample({ large, small: Math.ceil(large / 4) });
}
