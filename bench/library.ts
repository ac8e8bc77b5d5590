/** The build of Conclave that a process of the benchmark runs: the working tree's, or an earlier release's. */
import type * as Conclave from 'conclave';
import { createRequire } from 'node:module';

/** `path`: the main module of an earlier release. */
export function libraryAt(path: string | undefined): typeof Conclave {
  return createRequire(import.meta.url)(path ?? 'conclave') as typeof Conclave;
}
