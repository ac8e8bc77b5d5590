/** The title of a vote, and whom it awaits. */
import { headingOf } from '../../../domain/votes/vote-title.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import type { Proposal } from '../../api/shapes.ts';
import { membersText } from '../../../domain/votes/people.ts';
import { missingPeopleOf } from './ballot.ts';

export function headingOfVote(proposal: Proposal): ReturnType<typeof headingOf> {
  const {
    proposal_type: type,
    description,
    data,
    data_preview: preview,
    task,
    task_name: taskName,
  } = proposal;
  const json = preview?.text ?? JSON.stringify(data);
  return headingOf({ type, description, json, isApproval: task !== null, taskName });
}

/** `['a member of oncall']`, or an empty list if no member is awaited. */
export function awaitedMembersOf(proposal: Proposal): string[] {
  const { awaitedMembers: count } = missingPeopleOf(proposal);
  return count === 0 ? [] : [membersText(count, proposal.people?.teams ?? [])];
}

const AWAITED_LISTED = 3;

/** Such as `you, bob, fraud (no agent)`. `viewer` is the user's name. */
export function awaitedText(proposal: Proposal, viewer: string | null): string {
  const { panel, electorate, ballots, awaits_caller: awaitsCaller } = proposal;
  const voted = new Set(ballots.map(({ voter }) => voter));
  const voters = [
    ...missingPeopleOf(proposal).awaited,
    ...electorate.flatMap(({ id }) => (voted.has(id) ? [] : id)),
  ];
  const seats = (panel?.seats ?? []).flatMap(({ seat, decision, error, has_agent: hasAgent }) => {
    if (decision !== null) return [];
    return hasAgent === false ? `${seat} (no agent)` : error === null ? seat : `${seat} (failing)`;
  });
  const others = voters.filter((name) => name !== viewer);
  const [members] = awaitedMembersOf(proposal);
  const isOwn =
    awaitsCaller === true && viewer !== null && (members === undefined || voters.includes(viewer));
  const names = [
    ...(isOwn ? ['you', ...others] : voters),
    ...(members === undefined ? [] : [members]),
    ...seats,
  ];
  return namesAndRest(names, names.length, AWAITED_LISTED);
}
