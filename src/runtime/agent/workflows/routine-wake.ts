/** Whether a wake changes nothing that a parked handler has been told. */
import { isSameJson } from '../../../lib/same-json.ts';
import type { Assignment } from '../../../wire/messages/work.ts';

/** Anything that is not listed here, such as a version, a repair, a retry or a late branch, calls for a replay if it differs. */
export function isRoutineAfter(before: Assignment, next: Assignment): boolean {
  const { late, retry, isDiverged } = next.durable ?? {};
  return (late ?? retry ?? isDiverged) === undefined && isSameJson(lastingOf(before), lastingOf(next));
}

function lastingOf(assignment: Assignment): object {
  const {
    attempt: _a,
    attemptToken: _t,
    fencingToken: _f,
    isStarted: _s,
    tags: _g,
    charts: _c,
    keepsSlotInShortSleeps: _k,
    deliveredUntil: _d,
    ...rest
  } = assignment;
  const { payload: _p, largePayload: _l, isPayloadOmitted: _o, instance: _i, durable, ...lasting } = rest;
  return { ...lasting, generation: durable?.generation, retry: durable?.retry };
}
