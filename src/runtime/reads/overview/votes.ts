/** The overview's rows for open proposals. */
import { countPeople } from '../../../domain/votes/people.ts';
import { tally, tallyInVotes, type Tally } from '../../../domain/votes/quorum.ts';
import type { Proposal } from '../../../domain/base/state.ts';
import type { OverviewView } from '../../../wire/views/overview.ts';

export type VoteRow = OverviewView['votes'][number];

export const VOTES_SHOWN = 3;
const OUTSIDERS_MAX = 100;

/** Cached until the next ballot, because an electorate may have thousands of voters. */
const counted = new WeakMap<Proposal, { readonly ballots: number; readonly tally: Tally }>();

export function voteRow(proposal: Proposal): VoteRow {
  const { spec, openedAt, ballots, peopleBallots } = proposal;
  const people = spec.people === null ? [] : countPeople(spec.people, peopleBallots).awaited;
  const voters = spec.outsiders.filter((name) => !ballots.has(name));
  return {
    id: spec.id,
    type: spec.type,
    description: spec.description,
    proposer: spec.proposer,
    openedAt,
    deadlineAt: spec.deadlineAt,
    task: spec.task,
    quorum: spec.quorum,
    tally: tallyOf(proposal),
    outsiders: [...new Set([...people, ...voters])].slice(0, OUTSIDERS_MAX),
  };
}

function tallyOf(proposal: Proposal): Tally {
  const { spec, ballots } = proposal;
  const known = counted.get(proposal);
  if (known?.ballots === ballots.size) return known.tally;
  const made = tallyInVotes(tally(spec.electorate, ballots, spec.quorum));
  counted.set(proposal, { ballots: ballots.size, tally: made });
  return made;
}
