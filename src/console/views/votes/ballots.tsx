/** The table of ballots cast, and of the seats or voters still awaited. */
import { useState } from 'preact/hooks';
import type { Proposal } from '../../api/shapes.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { clock, count, plural } from '../../parts/wording.ts';
import { isOwnName } from '../../state/session.ts';
import { overview, shownAt } from '../../state/shown.ts';
import { ballotRowsOf, sharedSeatsOf, type BallotRow, type CastBallot } from './ballot-rows.ts';

/** Rows shown initially. Each press of the button adds ten times as many. */
const ROWS = 100;

const weightings: Readonly<Record<Proposal['weighting'], string>> = {
  equal: 'equal weights',
  health: 'weighted by health',
  priority: 'weighted by priority',
};

const marks: Readonly<Record<BallotRow['state'], { readonly of: Glyph; readonly tone: string }>> = {
  approve: { of: 'approve', tone: 'accent' },
  reject: { of: 'reject', tone: 'bad' },
  abstain: { of: 'abstain', tone: 'dim' },
  error: { of: 'attention', tone: 'warn' },
  'no agent': { of: 'attention', tone: 'warn' },
  'not counted': { of: 'none', tone: 'warn' },
  'not voted': { of: 'notvoted', tone: 'dim' },
};

export function Ballots({ proposal }: { readonly proposal: Proposal }) {
  const rows = ballotRowsOf(proposal, overview.value?.members ?? []);
  return <BallotTable rows={rows} cast={proposal.ballots} caption={captionOf(proposal)} />;
}

function captionOf({
  people,
  panel,
  electorate,
  weighting,
  ballots,
  choice,
  awaits_electorate: isLate,
}: Proposal): string {
  if (panel !== undefined)
    return `a panel of ${plural(panel.seats.length, 'seat')}${panel.distinct === true ? ' with different agents' : ''}${choice === undefined ? '' : ` chose ${choice}`}`;
  if (isLate === true) return 'no agent with a vote function has joined';
  if (electorate.length === 0)
    return people?.teams === undefined ? 'only named approvers vote' : 'only people vote';
  const hasErrors = ballots.some((each) => each.is_error === true);
  return `${weightings[weighting]}${hasErrors ? '; an error counts towards the quorum' : ''}`;
}

export function BallotTable(props: {
  readonly rows: readonly BallotRow[];
  readonly cast: readonly CastBallot[];
  readonly caption: string;
}) {
  const { rows, cast, caption } = props;
  const [most, setMost] = useState(ROWS);
  return (
    <section class="region cast">
      <header>
        <h2>Ballots</h2>
        <span>{caption}</span>
      </header>
      <table class="table ballots">
        <tbody>
          {rows.slice(0, most).map((row, index) => (
            <Row key={index} row={row} />
          ))}
        </tbody>
      </table>
      {rows.length > most && (
        <button class="button plain" onClick={() => setMost(most + 10 * ROWS)}>
          {count(rows.length - most)} more
        </button>
      )}
      {sharedSeatsOf(cast).map((text) => (
        <p key={text}>
          <Icon of="attention" tone="warn" /> {text}
        </p>
      ))}
    </section>
  );
}

function Row({ row }: { readonly row: BallotRow }) {
  const { state, choice, name, beside, note, earlier, at, isAwaited } = row;
  return (
    <tr>
      <td>
        <Icon {...marks[state]} />
        {choice ?? state}
      </td>
      <td>
        <b>{name}</b> <span class="dim">{beside}</span>
      </td>
      <td class="wide">
        {isAwaited === true && isOwnName(name) ? <span class="accent">you</span> : note}
        {earlier !== undefined && <p class="dim">{earlier}</p>}
      </td>
      <td class="num dim">{at !== undefined && clock(at, shownAt.value)}</td>
    </tr>
  );
}
