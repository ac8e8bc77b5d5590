/**
 * A voter that has gone keeps its place in the votes of tasks for `PLACE_KEPT_MS`, so that the last agent that is up does not decide alone.
 * Each voter that joins fills one such place, and the others lapse.
 *
 * A kept place ends only after the open votes have changed. If a leader dies between those entries, the next one finishes the change.
 */
import type { DecisionContext } from '../base/decision.ts';
import { given } from '../base/fields.ts';
import { formatFor } from '../base/format-table.ts';
import type { AgentId } from '../base/ids.ts';
import type { Voter } from '../base/proposal.ts';
import type { Member, Proposal } from '../base/state.ts';
import { settle } from './decide-proposals.ts';
import { isOfTask, isVoter, JOINING_MS, voterOf } from './electorate.ts';
import { PLACE_KEPT_MS } from './voters-model.ts';

/** Records an agent that is alive as a voter, once a heartbeat has shown its vote function. It is safe to repeat. */
export function admitVoter(context: DecisionContext, member: Member): void {
  const { state, featuresOf } = context;
  const { id } = member;
  if (state.format < formatFor.keptPlaces || member.status !== 'alive' || state.voters.has(id)) return;
  if (featuresOf?.(member) === null || !isVoter(context, member)) return;
  const places = [...state.keptPlaces.values()];
  // An agent that restarts under a new id most likely left the latest place with its capabilities.
  const place =
    state.keptPlaces.get(id) ?? places.findLast((each) => areAlike(each, member.profile)) ?? places.at(-1);
  if (place !== undefined) changeOpenVotes(context, place.id, member);
  context.mayBreak?.();
  context.emit({ type: 'voter.joined', id });
  if (place !== undefined && place.id !== id)
    context.emit({ type: 'voter.dropped', id: place.id, successor: id });
}

/** Call when the member has died, left or begun to drain. */
export function keepPlace(context: DecisionContext, member: Member): void {
  const { id, profile } = member;
  if (!context.state.voters.has(id)) return;
  const successor = replacementOf(context, member);
  if (successor === undefined && profile.retired !== true) context.emit({ type: 'voter.left', id });
  else {
    context.emit({ type: 'voter.dropped', id, ...given({ successor: successor?.id }) });
    if (successor !== undefined) changeOpenVotes(context, id, successor);
  }
}

/** Ends the place that is kept under this id, and returns whether there was one. */
export function dropPlace(context: DecisionContext, id: AgentId): boolean {
  if (!context.state.keptPlaces.has(id)) return false;
  changeOpenVotes(context, id, undefined);
  context.mayBreak?.();
  context.emit({ type: 'voter.dropped', id });
  return true;
}

/** A deployment may start the new agent before it stops the old one. Agents that were started together do not replace each other. */
function replacementOf({ state, at }: DecisionContext, { id, profile }: Member): Member | undefined {
  const after = Math.max((state.voters.get(id)?.since ?? at) + JOINING_MS, at - PLACE_KEPT_MS);
  for (const voter of state.voters.values()) {
    const member = voter.isExtra && voter.since > after ? state.members.get(voter.id) : undefined;
    if (member !== undefined && areAlike(member.profile, profile)) return member;
  }
  return undefined;
}

type Capable = Pick<Member['profile'], 'capabilities'>;

function areAlike({ capabilities: one }: Capable, { capabilities: other }: Capable): boolean {
  return one.length === other.length && one.every((each) => other.includes(each));
}

/** A voter that was up when a vote opened can be replaced in it, but never lapses: the quorum counts on it. */
function changeOpenVotes(context: DecisionContext, id: AgentId, successor: Member | undefined): void {
  for (const proposal of context.state.proposals.values()) {
    const place = openPlaceIn(proposal, id);
    if (place === undefined) continue;
    const { electorate, weighting } = proposal.spec;
    const next = successor && voterOf(context, successor.id, successor.profile.priority, weighting);
    const isNew = next !== undefined && !electorate.some((each) => each !== place && each.id === next.id);
    if (place.isKept !== true && (!isNew || next.id === id || next.weight === 0)) continue;
    context.mayBreak?.();
    context.emit({ type: 'electorate.changed', id: proposal.spec.id, from: id, ...(isNew && { to: next }) });
    settle(context, proposal);
  }
}

function openPlaceIn({ status, spec, ballots }: Proposal, id: AgentId): Voter | undefined {
  const isOpen = status === 'open' && isOfTask(spec) && !ballots.has(id) && !spec.outsiders.includes(id);
  return isOpen ? spec.electorate.find((each) => each.id === id) : undefined;
}
