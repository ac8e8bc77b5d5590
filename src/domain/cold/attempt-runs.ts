/**
 * A compact form of the old attempts in a core. A task that waits keeps its latest attempts, and they pass through the ledger and the
 * value stream each time that it wakes. As objects they would be most of what an event to a cold instance writes.
 */
import type { AgentId, Incarnation } from '../base/ids.ts';
import type { Attempt } from '../base/state.ts';

/**
 * Attempts that simply suspended, latest first. In each row, `process` is a position in `processes`, the start and end count from the
 * assignment, and the other numbers are differences from the row before it. Small numbers take fewer bytes.
 */
export interface AttemptRun {
  readonly processes: readonly (readonly [AgentId, Incarnation])[];
  readonly rows: readonly Row[];
}

type Row = readonly [
  process: number,
  attempt: number,
  fencingToken: number,
  attemptToken: number,
  assignedAt: number,
  startedAt: number | null,
  endedAt: number,
];

const origin = { attempt: 0, fencingToken: 0, attemptToken: 0, assignedAt: 0 };

/** Only whole numbers come back exactly from their differences. */
export function fitsRun({ end, loss, error, blame, assignedAt, startedAt, endedAt }: Attempt): boolean {
  const isPlain = end === 'suspended' && (loss ?? error ?? blame) === undefined;
  return isPlain && [assignedAt, startedAt ?? 0, endedAt].every(Number.isSafeInteger);
}

export function runOf(attempts: readonly Attempt[]): AttemptRun {
  const processes: [AgentId, Incarnation][] = [];
  const rows = attempts.map((each, i): Row => {
    const { agent, incarnation, assignedAt, startedAt, endedAt } = each;
    const before = attempts[i - 1] ?? origin;
    const known = processes.findIndex(([id, of]) => id === agent && of === incarnation);
    return [
      known === -1 ? processes.push([agent, incarnation]) - 1 : known,
      each.attempt - before.attempt,
      each.fencingToken - before.fencingToken,
      each.attemptToken - before.attemptToken,
      assignedAt - before.assignedAt,
      startedAt === null ? null : startedAt - assignedAt,
      (endedAt ?? assignedAt) - assignedAt,
    ];
  });
  return { processes, rows };
}

export function attemptsIn({ processes, rows }: AttemptRun): Attempt[] {
  const attempts: Attempt[] = [];
  for (const [process, attempt, fencingToken, attemptToken, assigned, started, ended] of rows) {
    const before = attempts.at(-1) ?? origin;
    const [agent, incarnation] = processes[process] as AttemptRun['processes'][number];
    const assignedAt = before.assignedAt + assigned;
    attempts.push({
      attempt: before.attempt + attempt,
      agent,
      incarnation,
      fencingToken: before.fencingToken + fencingToken,
      attemptToken: before.attemptToken + attemptToken,
      assignedAt,
      startedAt: started === null ? null : assignedAt + started,
      endedAt: assignedAt + ended,
      end: 'suspended',
      loss: null,
      error: null,
    });
  }
  return attempts;
}
