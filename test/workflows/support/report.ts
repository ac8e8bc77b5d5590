/** The text of a difference, and the counts of a whole run of seeds. */
import { mayBeRefused } from './features.ts';
import type { Run } from './run.ts';
import { sourceOf } from './source.ts';

/** A task that never ends has thousands of lines, of which the first and the last are shown. */
const LINES = { first: 500, last: 100 };
const SEEDS_SHOWN = 6;

export function reportOf({ program, status, differences, timeline }: Run): string {
  const lines = timeline
    .filter((_, i) => i < LINES.first || i >= timeline.length - LINES.last)
    .map(({ at, text }) => `${at.toFixed(0).padStart(7)} ${text}`);
  return [
    ...new Set(differences.map(({ kind, detail }) => `${kind}: ${detail}`)),
    `The task is ${status}. Its program:`,
    sourceOf(program),
    `What happened, in virtual milliseconds (${lines.length} of ${timeline.length} lines):`,
    ...lines,
  ].join('\n');
}

export class Tally {
  /** For each label, the seed of each task that it applies to. */
  readonly #seeds = new Map<string, number[]>();

  add(seed: number, { program, mode, status, differences, refusals, verdicts }: Run): void {
    const labels = new Set([
      'all tasks',
      `status: ${status}`,
      ...differences.map(({ kind }) => `difference: ${kind}`),
      ...verdicts.map((verdict) => `check: ${verdict}`),
    ]);
    if (mayBeRefused(program.features, mode))
      labels.add(
        `may be refused: ${program.features[0]}, ${refusals.length > 0 ? 'refused' : 'not refused'}`,
      );
    for (const label of [...labels].map((each) => `${mode}, ${each}`))
      this.#seeds.set(label, [...(this.#seeds.get(label) ?? []), seed]);
  }

  toString(): string {
    return [...this.#seeds]
      .sort(([a], [b]) => a.localeCompare(b))
      .map(
        ([label, seeds]) =>
          `${String(seeds.length).padStart(6)} ${label} (seeds ${[...new Set(seeds)].slice(0, SEEDS_SHOWN).join(' ')})\n`,
      )
      .join('');
  }
}
