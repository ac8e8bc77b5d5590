/** One vote: its subject, its tally, the user's ballot, and all ballots cast. */
import { useLayoutEffect, useRef } from 'preact/hooks';
import { isVoterOnly } from '../../api/request.ts';
import type { Proposal } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { clock, countdown } from '../../parts/wording.ts';
import { shownAt, time } from '../../state/shown.ts';
import { AttentionAbout } from '../overview/attention.tsx';
import { forecastOf } from './ballot.ts';
import { Origin, Subject } from './approval.tsx';
import { AskAgain } from './ask-again.tsx';
import { Ballots } from './ballots.tsx';
import { markOf, outcomeText } from './vote-list.tsx';
import { barsOf } from './shares.ts';
import { BigTally } from './tally.tsx';
import { YourBallot, type BallotProps } from './your-ballot.tsx';
import { awaitedText, headingOfVote } from './subject.ts';

export function Vote(props: BallotProps) {
  const { proposal } = props;
  const { status } = proposal;
  const top = useRef<HTMLElement>(null);
  // The row or the button that has led here may be far down the page.
  useLayoutEffect(() => top.current?.closest('main')?.scrollTo({ top: 0 }), []);
  const [first, rest] = status === 'open' ? forecastOf(proposal) : [];
  return (
    <article ref={top}>
      <section class="region">
        <div class="title">
          <div>
            <h1>{headingOfVote(proposal).title}</h1>
            <p class="dim">
              <Origin proposal={proposal} />
            </p>
          </div>
          {status === 'open' ? <Left proposal={proposal} /> : <Outcome proposal={proposal} />}
        </div>
        <Subject id={proposal.proposal_id} />
        {barsOf(proposal).map((bar) => (
          <BigTally key={bar.needs} bar={bar} />
        ))}
        {proposal.panel?.choices !== undefined && (
          <p class="dim">Choices: {proposal.panel.choices.join(', ')}</p>
        )}
        {status === 'expired' && awaitedText(proposal, null) !== '' && (
          <p>It expired without a ballot from {awaitedText(proposal, null)}.</p>
        )}
        {status === 'expired' && proposal.task !== null && !isVoterOnly.value && (
          <AskAgain vote={proposal.proposal_id} taskId={proposal.task} />
        )}
        {first !== undefined && (
          <p>
            {first} <span class="dim">{rest}</span>
          </p>
        )}
      </section>
      <YourBallot {...props} />
      <Ballots proposal={proposal} />
      {!isVoterOnly.value && <AttentionAbout name={proposal.proposal_id} />}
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
