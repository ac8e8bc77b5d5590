/** Checks a run's figures: every exit, refusal and unanswered call must be explained by its faults. */
import type { ErrorCode } from '../../src/domain/base/errors.ts';
import { Finding, type Check } from './finding.ts';
import type { LoadFigures } from './load.ts';

/**
 * A call retries for a minute, far longer than any fault, so a timeout is legitimate. Requests that queued up without a leader
 * arrive together afterwards, and may overload the fleet.
 */
export const faultRefusals: readonly ErrorCode[] = ['TIMEOUT', 'NO_LEADER', 'NO_NATS', 'LIMIT_REACHED'];

/** A process fails to start while it is cut off or no server is up. */
export const faultEnds: readonly string[] = ['NO_NATS before it joined'];

export function judge(load: LoadFigures, agentEnds: Readonly<Record<string, number>>): readonly Check[] {
  return [
    unexplained('calls refused for a reason that no fault explains', load.refused, faultRefusals),
    unexplained('agents that ended for a reason that no fault explains', agentEnds, faultEnds),
    unanswered(load),
  ];
}

function unexplained(
  name: string,
  counts: Readonly<Record<string, number>>,
  allowed: readonly string[],
): Check {
  const finding = new Finding(name);
  for (const [why, count] of Object.entries(counts))
    if (!allowed.includes(why)) for (let i = 0; i < count; i++) finding.note(why);
  return finding.check();
}

/** Calls that neither succeeded nor failed: the client hung or swallowed the result. */
function unanswered({ calls }: LoadFigures): Check {
  const { tasks, outcomes, proposals, decisions } = calls;
  const open = [
    ...Object.entries(calls).map(
      ([what, each]) => [what, each.asked - each.answered - each.refused] as const,
    ),
    ['handles of tasks', tasks.answered - outcomes.asked] as const,
    ['ids of proposals', proposals.answered - decisions.asked] as const,
  ].filter(([, count]) => count !== 0);
  return {
    name: 'submits and outcomes that never got a reply',
    found: open.reduce((sum, [, count]) => sum + Math.abs(count), 0),
    evidence: open.map(([what, count]) => `${what}: ${count}`),
  };
}
