/** How long a vote without a panel waits for the voters who have not answered. A deployment must not turn their no into a yes. */
import { nextExpiryInLineage } from '../base/ancestors.ts';
import type { AgentId, TaskId } from '../base/ids.ts';
import { isPresent, type FleetState, type Proposal } from '../base/state.ts';
import { isOfTask } from './electorate.ts';
import { outcomeOf, tally } from './quorum.ts';
import { PLACE_KEPT_MS } from './voters-model.ts';
import { peekInMemory } from '../base/cold-tasks.ts';

const RESTART_WAIT_MS = 30_000;

/**
 * The ledger time until which the electorate's ballots are awaited, regardless of the deadline. It is infinite while a voter without a
 * ballot is present. A task's vote that lacks a quorum awaits them too, since their absence is no answer. Otherwise missing voters are
 * awaited only as long as those who may still return could prevent an approval: by a task's vote while their places are kept.
 */
export function awaitedUntil(state: FleetState, proposal: Proposal): number {
  const { spec, ballots } = proposal;
  const missing: { readonly weight: number; readonly until: number }[] = [];
  for (const { id, weight, isKept } of spec.electorate) {
    if (weight === 0 || ballots.has(id)) continue;
    const member = state.members.get(id as AgentId);
    const isAsked = isKept !== true && member !== undefined && isPresent(member);
    if (isAsked || spec.outsiders.includes(id)) return Infinity;
    missing.push({ weight, until: endOfWaitFor(state, proposal, id as AgentId) });
  }
  const counted = tally(spec.electorate, ballots, spec.quorum);
  if (!counted.hasQuorum && missing.length > 0 && waitingTaskOf(state, spec) !== undefined) return Infinity;
  if (outcomeOf(counted) !== 'approved') return -Infinity;
  let lead = counted.approve.weight - counted.reject.weight;
  for (const { weight, until } of missing.sort((a, b) => b.until - a.until)) {
    lead -= weight;
    if (lead <= 0) return state.hold === null ? until : Infinity;
  }
  return -Infinity;
}

function waitingTaskOf(state: FleetState, spec: Proposal['spec']): TaskId | undefined {
  return spec.task ?? state.voteOwners.get(spec.id)?.task;
}

/** The task that waits for the vote must not expire over a voter that has left for good, so it keeps half of its remaining time. */
function endOfWaitFor(
  state: FleetState,
  { spec, openedAt, resumedAt = -Infinity }: Proposal,
  voter: AgentId,
): number {
  const place = isOfTask(spec) ? state.keptPlaces.get(voter) : undefined;
  const goneAt = place?.since ?? Math.max(state.members.get(voter)?.since ?? -Infinity, resumedAt);
  const since = Math.max(goneAt, openedAt);
  const id = waitingTaskOf(state, spec);
  const task = id === undefined ? undefined : peekInMemory(state, id);
  const expiry = task === undefined ? Infinity : nextExpiryInLineage(state, task, since);
  const waitMs = place === undefined ? RESTART_WAIT_MS : PLACE_KEPT_MS;
  return Math.min(goneAt + waitMs, since + Math.floor((expiry - since) / 2));
}
