/** The user's ballot. Each button shows what its decision would do. */
import { decisions } from '../../../domain/base/statuses.ts';
import { useState } from 'preact/hooks';
import { isVoterOnly } from '../../api/request.ts';
import type { Proposal, Session } from '../../api/shapes.ts';
import { useActing } from '../../parts/acting.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { Icon } from '../../parts/icon.tsx';
import { isOwnName, session, whyNoBallot } from '../../state/session.ts';
import { hrefOf } from '../../state/route.ts';
import { overview } from '../../state/shown.ts';
import { BallotDoubt, confirmBallot } from './approval.tsx';
import {
  consequenceOf,
  loneRequestersOf,
  uncountedApproversOf,
  votersOf,
  type Decision,
  type Voter,
} from './ballot.ts';
import { headingOfVote } from './subject.ts';

const labels: Readonly<Record<Decision, string>> = {
  approve: 'Approve',
  reject: 'Reject',
  abstain: 'Abstain',
};

/** The names under which the user can still vote. */
function ownVotersOf(proposal: Proposal): readonly Voter[] {
  const who = session.value;
  const named = isVoterOnly.value || proposal.awaits_caller === true ? who?.name : null;
  return votersOf(proposal, overview.value, named).filter((voter) => maySpeakFor(voter, who));
}

export interface BallotProps {
  readonly proposal: Proposal;
  /** The user has just cast a ballot, which `proposal` may not show yet. */
  readonly isAnswered: boolean;
  /** The most urgent other vote that awaits the user. */
  readonly next: Proposal | undefined;
  readonly onBallot: () => void;
}

export function YourBallot({ proposal, isAnswered, next, onBallot }: BallotProps) {
  const [sent, setSent] = useState<readonly string[]>([]);
  const [chosen, choose] = useState<string | null>(null);
  const [reason, setReason] = useState('');

  const { isBusy, problem, act } = useActing();
  const isOpen = proposal.status === 'open';
  const voters = isOpen ? ownVotersOf(proposal).filter(({ name }) => !sent.includes(name)) : [];
  const voter =
    voters.find(({ name }) => name === chosen) ?? voters.find(({ name }) => isOwnName(name)) ?? voters[0];
  const cast = (by: Voter, decision: Decision): void => {
    const ballot = { voter: by.name, decision, ...(reason === '' ? {} : { reason }) };
    const onCast = (): void => {
      setReason('');
      setSent((before) => [...before, by.name]);
      onBallot();
    };
    act(() => confirmBallot(proposal.proposal_id, ballot, onCast));
  };
  if (!isOpen && !isAnswered && next === undefined && problem === null) return null;
  return (
    <section class="region yours">
      <header>
        <h2>Your ballot</h2>
        {isAnswered && voter === undefined ? (
          <span role="status">
            {uncountedApproversOf(proposal).some((name) => sent.includes(name))
              ? 'does not count until somebody else approves'
              : 'has been counted'}
          </span>
        ) : isOpen ? (
          <As proposal={proposal} voters={voters} voter={voter} onChoose={choose} />
        ) : (
          <span>the vote has ended</span>
        )}
      </header>
      {(isAnswered || voter === undefined) && next !== undefined && <Next proposal={next} />}
      {voter !== undefined && (
        <>
          <label class="field">
            <span class="sr">Reason</span>
            <input
              placeholder="Reason (optional)"
              maxLength={1_024}
              value={reason}
              onInput={({ currentTarget }) => setReason(currentTarget.value)}
            />
          </label>
          <div class="vote-buttons big">
            {decisions.map((decision) => (
              <ActButton
                key={decision}
                tone={decision === 'approve' ? 'main' : ''}
                why={whyNoBallot.value}
                isBusy={isBusy}
                onPress={() => cast(voter, decision)}
              >
                <span>
                  <Icon of={decision} /> {labels[decision]}
                </span>
                <small>{consequenceOf(proposal, { voter, decision }, overview.value?.members ?? [])}</small>
              </ActButton>
            ))}
          </div>
        </>
      )}
      {voter !== undefined && <BallotDoubt id={proposal.proposal_id} />}
      {problem !== null && (
        <p class="bad" role="alert">
          {problem}
        </p>
      )}
    </section>
  );
}

/** The page never moves on by itself: a second tap on the same spot must not reach another vote. */
function Next({ proposal }: { readonly proposal: Proposal }) {
  return (
    <a class="next" href={hrefOf({ view: 'votes', id: proposal.proposal_id })}>
      <span class="accent">Next vote</span> <small>{headingOfVote(proposal).title}</small>
    </a>
  );
}

function As({
  proposal,
  voters,
  voter,
  onChoose,
}: {
  readonly proposal: Proposal;
  readonly voters: readonly Voter[];
  readonly voter: Voter | undefined;
  readonly onChoose: (name: string) => void;
}) {
  if (voter === undefined) return <span>{whyNoVote(proposal, session.value)}</span>;
  if (voters.length === 1) return <span>voting as {voter.name}</span>;
  return (
    <label>
      <span>voting as </span>
      <select
        class="inline"
        value={voter.name}
        onChange={({ currentTarget }) => onChoose(currentTarget.value)}
      >
        {voters.map(({ name }) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}

/** Mirrors the server's rule: a caller votes as itself, and a token with admin and operate also for voters other than named people. */
function maySpeakFor({ name, isAsked }: Voter, who: Session | null): boolean {
  if (who === null) return false;
  const mayActForOthers =
    who.is_proxy_user !== true && who.scopes.includes('admin') && who.scopes.includes('operate');
  return !who.has_tokens || isOwnName(name) || (!isAsked && mayActForOthers);
}

function whyNoVote(proposal: Proposal, who: Session | null): string {
  const name = who?.name ?? null;
  const own = loneRequestersOf(proposal).find(isOwnName);
  if (own !== undefined)
    return `you have ${own === proposal.sender ? 'asked for' : 'submitted'} this, so somebody else must approve it`;
  if (name === null && (proposal.people?.awaited_members ?? 0) > 0)
    return 'a member of a team needs a token or a sign-in';
  if (isVoterOnly.value) return 'no further ballot is needed from you';
  return name === null ? 'only agents have yet to vote' : `${name} has already voted or is not a voter`;
}
