/**
 * The faults that a fleet must withstand, each with its invariant and the tests that check it. A fault may have several parts,
 * and a part that cannot be tested here says why.
 */
import type { Fault } from './faults/fault.ts';
import { leaders } from './faults/leaders.ts';
import { others } from './faults/others.ts';
import { servers } from './faults/servers.ts';

export const faults: readonly Fault[] = [...leaders, ...servers, ...others].sort(
  (a, b) => a.number - b.number,
);

/** The result for a part: its tests passed; one failed or is missing; or it cannot be tested on this machine. */
export type Verdict = 'held' | 'FAILED' | 'not here';
