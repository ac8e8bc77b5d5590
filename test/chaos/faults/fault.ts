/** A row of the fault table, and shorthands for the test files that most rows name. */

export interface Test {
  readonly file: string;
  /** The test's title, without the titles of its `describe` blocks. */
  readonly name: string;
}

export type Part =
  | { readonly when: string; readonly tests: readonly Test[] }
  | { readonly when: string; readonly notHere: string };

export interface Fault {
  readonly number: number;
  readonly fault: string;
  readonly invariant: string;
  readonly parts: readonly Part[];
}

export const of = (file: string, ...names: readonly string[]): readonly Test[] =>
  names.map((name) => ({ file, name }));
export const simulated = (...names: readonly string[]): readonly Test[] =>
  of('test/simulation/fleet/fleet.test.ts', ...names);
export const real = (...names: readonly string[]): readonly Test[] =>
  of('test/integration/fleet.test.ts', ...names);
export const scenario = (file: string, ...names: readonly string[]): readonly Test[] =>
  of(`test/chaos/scenarios/${file}.test.ts`, ...names);
export const faulty = (...names: readonly string[]): readonly Test[] =>
  of('test/integration/faults.test.ts', ...names);
export const adapter = (...names: readonly string[]): readonly Test[] =>
  of('test/conformance/nats-faults.test.ts', ...names);
export const snapshots = (...names: readonly string[]): readonly Test[] =>
  of('test/simulation/ledger/snapshots.test.ts', ...names);
export const permissions = (file: string, ...names: readonly string[]): readonly Test[] =>
  of(`test/integration/${file}.test.ts`, ...names);
