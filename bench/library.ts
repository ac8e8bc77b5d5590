/** The build of Conclave that a process of the benchmark runs: the working tree's, or the previous release's. */
import type * as Conclave from 'conclave';
import type * as Machines from 'conclave/machines';
import { createRequire } from 'node:module';
import type * as XState from 'xstate';

interface Modules {
  conclave: typeof Conclave;
  'conclave/machines': typeof Machines;
  xstate: typeof XState;
}

/** Loads a module as the release whose main module is `library` resolves it. Default: as the working tree does. */
export function moduleOf<Name extends keyof Modules>(name: Name, library: string | undefined): Modules[Name] {
  return createRequire(library ?? import.meta.url)(name) as Modules[Name];
}
