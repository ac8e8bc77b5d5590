/**
 * Checks that no slot is wasted: while a leader is at rest, no ready task has a free agent that may take it, except by a rule that
 * `explain` names. A leader at rest has placed all that it can. So if `explain` can say only that a task waits for its turn, either
 * placement has overlooked the task, or it follows a rule that nobody is told.
 */
import { totalSlots } from '../../../src/domain/base/slots.ts';
import { usedSlots } from '../../../src/domain/base/state.ts';
import type { Leader } from '../../../src/runtime/leader/leader.ts';
import type { SimulatedFleet } from '../../../src/simulation/index.ts';

/** An explanation examines the whole backlog, so each look explains only this many ready tasks, and the next look the following ones. */
const EXPLAINED_MAX = 3;
const explainedBy = new WeakMap<Leader, number>();

export function wastedSlots({ nodes }: SimulatedFleet): string[] {
  return [...nodes.values()].flatMap(({ elector }) => {
    const leader = elector?.leader ?? null;
    return leader !== null && isAtRest(leader) ? overlookedTasks(leader) : [];
  });
}

/** Whether the leader has finished a pass of placement since anything last changed, including the time that a limit waits for. */
function isAtRest({ phase, committer, requestQueue, placement }: Leader): boolean {
  if (phase !== 'leading' || !committer.isAtRest || requestQueue.isSettling) return false;
  // After a raise of the format, placement waits a bounded time for the agents' types.
  return (placement.roomAt ?? Infinity) > committer.at;
}

function overlookedTasks(leader: Leader): string[] {
  const { state, queries, liveness } = leader;
  if (state.counts.tasks.pending === 0) return [];
  const hasFreeSlot = [...state.members.values()].some(
    (member) => usedSlots(member) < totalSlots(member.profile) && liveness.stateOf(member.id) === 'alive',
  );
  if (!hasFreeSlot) return [];
  const ready = [...state.tasks.uncompressed()].filter(({ status }) => status === 'pending');
  const first = (explainedBy.get(leader) ?? 0) % ready.length;
  explainedBy.set(leader, first + EXPLAINED_MAX);
  const explained = [...ready.slice(first), ...ready.slice(0, first)].slice(0, EXPLAINED_MAX);
  return explained.flatMap(({ spec: { id } }) => {
    const text = queries.explain(id)?.text ?? '';
    const lacksReason = text.includes('waits for its turn') && !text.includes('must run alone');
    return lacksReason ? `a slot is wasted: the leader is at rest, and task ${id} ${text}` : [];
  });
}
