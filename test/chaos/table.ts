/**
 * The faults that a fleet is built to withstand, each with what must hold through it and the tests that hold it. Where a
 * fault has parts, each part has its own; what cannot be done here says why.
 */
import type { Fault } from './faults/fault.ts';
import { leaders } from './faults/leaders.ts';
import { others } from './faults/others.ts';
import { servers } from './faults/servers.ts';

export const faults: readonly Fault[] = [...leaders, ...servers, ...others].sort(
  (a, b) => a.number - b.number,
);

/** What a run says of a part: all its tests passed; one failed, or is not there; this machine, or any, cannot try it. */
export type Verdict = 'held' | 'FAILED' | 'not here';
