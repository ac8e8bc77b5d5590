/** The definition of a mutant. docs/internals/verification.md says which rules get one. */

export interface Mutant {
  /** What the change makes the program do, as a sentence: "a leader whose append is refused keeps writing". */
  readonly breaks: string;
  /** Numbers of the rules in `rules.ts` that it breaks. */
  readonly rules?: readonly number[];
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** Its tests reach the changed code in a process that runs `dist`. Other tests load the source. */
  readonly needsBuild?: true;
  /** The smallest set of tests that must detect it. */
  readonly tests: Tests;
}

export interface Tests {
  /** Files, as vitest or pytest takes them. */
  readonly files: readonly string[];
  /** Titles as written in the files. An empty list selects all. */
  readonly names: readonly string[];
}

export function of(file: string, ...names: readonly string[]): Tests {
  return { files: [`test/${file}.test.ts`], names };
}
