/**
 * The request by which a process asks whether a leader can be reached. It goes to a subject that the process uses anyway, so it needs no
 * permission of its own. The leader answers after a fresh append, so one that has lost the ledger stays silent.
 */

export const LEADER_PROBE_HEADER = 'Conclave-Probe';

/** The body is not JSON, so a leader that does not know the header refuses the request. That is an answer too, and has no effect. */
export const leaderProbe = {
  data: new TextEncoder().encode('probe'),
  headers: { [LEADER_PROBE_HEADER]: 'leader', 'Content-Type': 'application/json' },
} as const;

/** Matches the subjects on which the leader may be probed. Standbys act on a `trigger` whatever its body is, so that is not among them. */
export function leaderSubjectsOf(fleet: string): RegExp {
  return new RegExp(
    `^conclave\\.${fleet}\\.(?:api\\.(?!trigger$)|person\\.|agent\\.(?:join|report|ballot)\\.)`,
  );
}
