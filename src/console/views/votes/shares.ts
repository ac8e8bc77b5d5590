/** A vote's tally as bar segments: one bar for the electorate or the panel, and one for the named people. */
import { decisions } from '../../../domain/base/statuses.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Proposal } from '../../api/shapes.ts';
import { count } from '../../parts/wording.ts';
import { missingPeopleOf } from './ballot.ts';

export interface Segment {
  readonly kind: '' | 'against' | 'neither' | 'errors' | 'open';
  readonly weight: number;
  readonly text: string;
}

export interface Bar {
  readonly segments: readonly Segment[];
  /** Share of the bar that is needed. */
  readonly needed: number;
  readonly needs: string;
}

/** The electorate's bar comes first. Either may be missing. */
export function barsOf(proposal: Proposal): readonly Bar[] {
  const { electorate, tally, quorum, people, panel } = proposal;
  const bars = panel === undefined ? [] : [barOfPanel(panel)];
  if (electorate.length > 0) {
    const { approve, reject, abstain, not_voted: open } = tally;
    const [stored, failing] = errorsIn(proposal);
    const segments = segmentsOf([
      approve,
      reject,
      plus(abstain, stored, -1),
      plus(stored, failing),
      plus(open, failing, -1),
    ]);
    bars.push({ segments, needed: quorum, needs: `quorum ${Math.round(100 * quorum)} %` });
  }
  if (people !== null) {
    const { names, approvals, approve, ballots } = people;
    // An approval that does not count, such as the submitter's own, has no part of the bar.
    const counts = decisions.map((decision) =>
      decision === 'approve' ? approve : ballots.filter((ballot) => ballot.decision === decision).length,
    );
    const named = ballots.filter(({ team }) => team === undefined).length;
    const open = names.length - named + missingPeopleOf(proposal).awaitedMembers;
    const shares = [...counts, 0, open].map(equalShare);
    bars.push({
      segments: segmentsOf(shares),
      needed: Math.min(
        1,
        approvals /
          Math.max(
            1,
            sumOf(shares, ({ weight }) => weight),
          ),
      ),
      needs: approvals === 1 ? 'one person must approve' : `${count(approvals)} people must approve`,
    });
  }
  return bars;
}

interface Share {
  readonly weight: number;
  readonly count: number;
}

function equalShare(number: number): Share {
  return { weight: number, count: number };
}

function plus(a: Share, b: Share, sign = 1): Share {
  return { weight: a.weight + sign * b.weight, count: a.count + sign * b.count };
}

/** The errors that a stored vote counts among its abstentions, and the voters that have failed and not voted. */
function errorsIn({ ballots, electorate }: Proposal): readonly [Share, Share] {
  const isError = new Map(ballots.map((each) => [each.voter, each.is_error === true]));
  const shareOf = (voters: Proposal['electorate']): Share => ({
    weight: sumOf(voters, ({ weight }) => weight),
    count: voters.length,
  });
  return [
    shareOf(electorate.filter(({ id }) => isError.get(id) === true)),
    shareOf(electorate.filter(({ id, error }) => error !== undefined && !isError.has(id))),
  ];
}

/** Only the leading choice is drawn as approval, since the others do not help it to reach the line. */
function barOfPanel({ seats, needs, choices }: NonNullable<Proposal['panel']>): Bar {
  const chosen = (choices ?? [])
    .map((choice) => ({ choice, weight: seats.filter((each) => each.choice === choice).length }))
    .filter(({ weight }) => weight > 0)
    .sort((a, b) => b.weight - a.weight)
    .map(({ choice, weight }, rank): Segment => ({
      kind: rank === 0 ? '' : 'neither',
      weight,
      text: `${weight} for ${choice}`,
    }));
  const states = seats
    .filter(({ choice }) => choice === undefined)
    .map(({ decision, error }) => decision ?? (error === null ? 'open' : 'error'));
  const counts = [...decisions, 'error', 'open'].map(
    (state) => states.filter((each) => each === state).length,
  );
  return {
    segments: [...chosen, ...segmentsOf(counts.map(equalShare))],
    needed: needs / seats.length,
    needs: `needs ${needs} of ${seats.length}`,
  };
}

const kinds = [
  ['', 'approve'],
  ['against', 'reject'],
  ['neither', 'abstain'],
  ['errors', 'failed'],
  ['open', 'not voted'],
] as const;

function segmentsOf(shares: readonly Share[]): readonly Segment[] {
  return kinds.flatMap(([kind, word], index) => {
    const share = shares[index];
    return share === undefined || share.count === 0
      ? []
      : [{ kind, weight: share.weight, text: `${count(share.count)} ${word}` }];
  });
}

/** Whether every segment is wide enough for its label. */
export function hasSpace({ segments }: Bar): boolean {
  const all = sumOf(segments, ({ weight }) => weight);
  return segments
    .slice(0, -1)
    .every(({ weight, text }) => weight / all >= Math.max(SHARE_MIN, text.length * SHARE_PER_CHARACTER));
}

/** Minimum share of the bar that fits `1 reject` on a phone. */
const SHARE_MIN = 0.14;
/** A choice can make a label of any length. */
const SHARE_PER_CHARACTER = 0.0175;
