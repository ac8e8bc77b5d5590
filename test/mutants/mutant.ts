/** The definition of a mutant, and shorthands for the tests that many of them name. */

export interface Mutant {
  /** The rule's place in the design: a section and, for the ledger, a rule number, such as `3.4` or `4, replies`. */
  readonly rule: string;
  /** Numbers of the rules in `rules.ts` that it breaks as well. */
  readonly breaksAlso?: readonly number[];
  /** What the change makes the program do, as a sentence: "a leader whose append is refused keeps writing". */
  readonly breaks: string;
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** The smallest set of tests that must detect it. */
  readonly tests: Tests;
}

export interface Tests {
  /** Files, as vitest takes them. */
  readonly files: readonly string[];
  /** Titles as written in the files. An empty list selects all. */
  readonly names: readonly string[];
}

export function of(file: string, ...names: readonly string[]): Tests {
  return { files: [`test/${file}.test.ts`], names };
}

/** Behaviours of whole simulated fleets. */
export function fleet(...names: readonly string[]): Tests {
  return of('simulation/fleet/fleet', ...names);
}

/** Random fleets under random faults. */
export const seeds = of('simulation/fleet/seeds');

/** Code that replaces the monotonic clock in a component's options with the wall clock. */
export const onTheWallClock = `{
      ...options,
      clock: {
        now: () => options.clock.wallNow(),
        wallNow: () => options.clock.wallNow(),
        setTimeout: (run, ms) => options.clock.setTimeout(run, ms),
        clearTimeout: (timer) => options.clock.clearTimeout(timer),
      },
    }`;
