/** One vote: its subject, its tally, the user's ballot, and all ballots cast. */
import { isVoterOnly } from '../../api/request.ts';
import type { Proposal } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { clock, countdown } from '../../parts/wording.ts';
import { shownAt, time } from '../../state/shown.ts';
import { forecastOf } from './ballot.ts';
import { AwaitingTask, Proposer, VotersSubject } from './approval.tsx';
import { Ballots } from './ballots.tsx';
import { markOf, outcomeText } from './vote-list.tsx';
import { barsOf } from './shares.ts';
import { BigTally } from './tally.tsx';
import { YourBallot } from './your-ballot.tsx';
import { subjectOf, titleOf } from './subject.ts';

export function Vote({ proposal }: { readonly proposal: Proposal }) {
  const { proposal_type: type, proposer, opened_at: openedAt, status } = proposal;
  const [first, rest] = status === 'open' ? forecastOf(proposal) : [];
  return (
    <article>
      <section class="region">
        <div class="title">
          <div>
            <h1>{titleOf(proposal)}</h1>
            {proposal.task === null && !isVoterOnly.value && <p class="subject">{subjectOf(proposal)}</p>}
            <p class="dim">
              {proposal.description === '' ? 'Proposed' : `${type}, proposed`} by <Proposer name={proposer} />{' '}
              at {clock(openedAt, shownAt.value)}
            </p>
          </div>
          {status === 'open' ? <Left proposal={proposal} /> : <Outcome proposal={proposal} />}
        </div>
        {isVoterOnly.value ? (
          <VotersSubject id={proposal.proposal_id} />
        ) : (
          <AwaitingTask task={proposal.task} proposer={proposer} />
        )}
        {barsOf(proposal).map((bar) => (
          <BigTally key={bar.needs} bar={bar} />
        ))}
        {proposal.panel?.choices !== undefined && (
          <p class="dim">Choices: {proposal.panel.choices.join(', ')}</p>
        )}
        {first !== undefined && (
          <p>
            {first} <span class="dim">{rest}</span>
          </p>
        )}
      </section>
      {status === 'open' && <YourBallot proposal={proposal} />}
      <Ballots proposal={proposal} />
    </article>
  );
}

function Left({ proposal }: { readonly proposal: Proposal }) {
  const { opened_at: from, deadline_at: to } = proposal;
  const left = Math.max(0, to - shownAt.value);
  if (time.value !== 'live') return <p class="clock">until {clock(to, shownAt.value)}</p>;
  return (
    <p class="clock">
      <span>
        <b>{countdown(left)}</b> left
      </span>
      <progress max={to - from} value={left}>
        {countdown(left)}
      </progress>
    </p>
  );
}

function Outcome({ proposal }: { readonly proposal: Proposal }) {
  const { status, decided_at: at } = proposal;
  const { glyph, tone } = markOf(status);
  return (
    <p class="clock">
      <span class={tone === 'bad' ? 'bad' : ''}>
        <Icon of={glyph} /> {outcomeText(proposal)}
      </span>
      {at !== null && <span class="dim">{clock(at, shownAt.value)}</span>}
    </p>
  );
}
