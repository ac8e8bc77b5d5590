/** A vote's tally as bar segments: one bar for the electorate, and one for the named people. */
import { decisions } from '../../../domain/base/statuses.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Proposal } from '../../api/shapes.ts';
import { count } from '../../parts/wording.ts';

export interface Segment {
  readonly kind: '' | 'against' | 'neither' | 'open';
  readonly weight: number;
  readonly text: string;
}

export interface Bar {
  readonly segments: readonly Segment[];
  /** Share of the bar that is needed. */
  readonly needed: number;
  readonly needs: string;
}

/** The electorate's bar comes first. Either may be missing, but never both. */
export function barsOf({ electorate, tally, quorum, people }: Proposal): readonly Bar[] {
  const bars: Bar[] = [];
  if (electorate.length > 0) {
    const { approve, reject, abstain, not_voted: open } = tally;
    const segments = segmentsOf([approve, reject, abstain, open]);
    bars.push({ segments, needed: quorum, needs: `quorum ${Math.round(100 * quorum)} %` });
  }
  if (people !== null) {
    const { names, approvals, ballots } = people;
    const counts = decisions.map(
      (decision) => ballots.filter((ballot) => ballot.decision === decision).length,
    );
    const shares = [...counts, names.length - ballots.length].map((number) => ({
      weight: number,
      count: number,
    }));
    bars.push({
      segments: segmentsOf(shares),
      needed: approvals / names.length,
      needs: approvals === 1 ? 'one person must approve' : `${count(approvals)} people must approve`,
    });
  }
  return bars;
}

const kinds = [
  ['', 'approve'],
  ['against', 'reject'],
  ['neither', 'abstain'],
  ['open', 'not voted'],
] as const;

function segmentsOf(
  shares: readonly { readonly weight: number; readonly count: number }[],
): readonly Segment[] {
  return kinds.flatMap(([kind, word], index) => {
    const share = shares[index];
    return share === undefined || share.count === 0
      ? []
      : [{ kind, weight: share.weight, text: `${count(share.count)} ${word}` }];
  });
}

/** Whether every segment is wide enough for its label. */
export function hasRoom({ segments }: Bar): boolean {
  const all = sumOf(segments, ({ weight }) => weight);
  return segments.slice(0, -1).every(({ weight }) => weight / all >= ROOM);
}

/** Minimum share of the bar that fits `1 reject` on a phone. */
const ROOM = 0.14;
