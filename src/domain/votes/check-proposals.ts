/** The invariants of proposals, and the check of a recorded decision. */
import { isAscending, isEach } from '../base/queue-checks.ts';
import type { InvariantCheck } from '../base/feature.ts';
import type { Entry, EventOf } from '../base/events.ts';
import { isGate, type FleetState } from '../base/state.ts';
import { outcomeNow } from './people.ts';
import type { Proposal } from '../base/proposal.ts';
import { proposalBytes } from '../base/proposal-fields.ts';
import { peopleVotesIn } from './open-votes.ts';
import { choiceProblem, votersOf } from './panel.ts';

export function checkProposal(state: FleetState, proposal: Proposal, check: InvariantCheck): void {
  const { spec, status, ballots, peopleBallots } = proposal;
  const what = `proposal ${spec.id} (${status})`;
  const voters = new Set(votersOf(spec).map((voter) => voter.id));
  check(
    (status === 'open') === (proposal.decidedAt === null),
    `${what}: decidedAt is ${String(proposal.decidedAt)}`,
  );
  check(
    proposal.bytes === proposalBytes(proposal),
    `${what}: its size is wrongly recorded as ${proposal.bytes} bytes`,
  );
  check(voters.size === votersOf(spec).length, `${what}: the electorate has a duplicate`);
  for (const { id, weight } of spec.electorate) {
    check(Number.isSafeInteger(weight) && weight >= 0, `${what}: ${id} weighs ${weight}`);
  }
  for (const id of spec.outsiders) check(voters.has(id), `${what}: outsider ${id} may not vote`);
  if (spec.panel !== undefined) {
    for (const [seat, ballot] of ballots)
      check(
        choiceProblem(spec.panel.choices, ballot) === null,
        `${what}: seat ${seat} has an invalid choice`,
      );
  }
  if (spec.distinct === true) {
    const agents = new Set(Array.from(ballots.values(), ({ agent }) => agent));
    check(agents.size === ballots.size, `${what}: an agent has filled two seats`);
  }
  const names = new Set(spec.people?.names);
  const needed = spec.people?.approvals ?? 0;
  const teams = spec.people?.teams;
  for (const [voter, { team }] of peopleBallots)
    if (team !== undefined && teams?.includes(team) === true) names.add(voter);
  check(voters.size > 0 || spec.people !== null || spec.awaitsElectorate === true, `${what}: has no voters`);
  check(
    teams !== undefined || needed <= names.size,
    `${what}: needs ${needed} approvals of ${names.size} people`,
  );
  const parts = [
    [ballots, voters],
    [peopleBallots, names],
  ] as const;
  for (const [cast, mayVote] of parts) {
    for (const [voter, { at }] of cast) {
      check(mayVote.has(voter), `${what}: ${voter} voted but is not eligible`);
      check(at <= (proposal.decidedAt ?? state.at), `${what}: ${voter} voted after the end`);
      check(at < spec.deadlineAt, `${what}: ${voter} voted after the deadline`);
    }
  }
  if (status === 'approved')
    check(outcomeNow(proposal) === 'approved', `${what}: its ballots do not approve it`);
}

/** The retention queue holds exactly the decided proposals that no retained task waited for, oldest first. */
export function checkDecided(state: FleetState, check: InvariantCheck): void {
  const decided = [...state.proposals.values()].filter((each) => each.status !== 'open');
  const gates = decided.filter((each) => isGate(state, each));
  check(
    isEach(
      state.decided,
      decided.filter((each) => !gates.includes(each)),
    ),
    `${state.decided.size} of ${decided.length} decided proposals wait to be dropped, ${gates.length} with their task`,
  );
  const decisions = [...state.decided].map((id) => state.proposals.get(id)?.decidedAt ?? 0);
  check(isAscending(decisions), `decided proposals are out of order: ${decisions.join(', ')}`);
}

export function checkPeopleVotes(state: FleetState, check: InvariantCheck): void {
  const [recorded, counted] = [JSON.stringify(state.peopleVotes), JSON.stringify(peopleVotesIn(state))];
  check(recorded === counted, `the votes of people are recorded as ${recorded}, and counted as ${counted}`);
}

/** Why the ballots do not support this decision, or null. */
export function tallyProblem(
  state: FleetState,
  event: EventOf<'proposal.decided'>,
  { events }: Entry,
): string | null {
  const proposal = state.proposals.get(event.id);
  if (proposal === undefined) return null;
  if (event.outcome === 'withdrawn') {
    const hasEnded = events.some(
      (each) =>
        (each.type === 'task.cancelled' || each.type === 'task.failed') && each.id === proposal.spec.task,
    );
    return hasEnded || state.orphans.has(event.id)
      ? null
      : `proposal ${event.id} is withdrawn, but its task is still open`;
  }
  const right = outcomeNow(proposal);
  return right === event.outcome
    ? null
    : `proposal ${event.id} is ${event.outcome}, its ballots say ${right}`;
}
