/** A time axis on which long waits are folded, so that the work between them keeps a readable length. Places go from 0 to 1. */
import { sumOf } from '../../../lib/sum.ts';
import { ticksOf, type Span } from '../../parts/axis.ts';
import { clock, duration } from '../../parts/wording.ts';
import type { RunRow } from './rows.ts';

export interface Stretch extends Span {
  readonly isFolded: boolean;
  readonly left: number;
  readonly right: number;
}

/** In order, and without gaps. */
export type Axis = readonly Stretch[];

export interface AxisLabel {
  readonly place: number;
  readonly text: string;
  readonly isFold: boolean;
}

/** A wait is folded if it is longer than this, and than `WORK_SHARE` of all work. */
const FOLD_MS_MIN = 1_000;
const WORK_SHARE = 0.25;
/** The share of the axis that one fold takes, and that all take at most. */
const FOLD_SHARE = 0.09;
const FOLDS_SHARE = 0.45;
/** Pixels: of a letter of a label, and between two ticks. */
const LETTER = 6.5;
const TICK = 130;

type Timed = Pick<RunRow, 'from' | 'to' | 'workFrom' | 'state'>;

/** Work that has not ended counts as a wait: a step that hangs would otherwise squeeze all others. */
export function axisOf(rows: readonly Timed[]): Axis {
  const spans: Span[] = [];
  for (const { from, to, workFrom, state } of rows) {
    const end = to ?? from;
    const isWork = workFrom !== null && state !== 'running';
    spans.push({ from, to: from }, { from: isWork ? workFrom : end, to: end });
  }
  const busy: { from: number; to: number }[] = [];
  for (const span of spans.sort((a, b) => a.from - b.from)) {
    const last = busy.at(-1);
    if (last !== undefined && span.from <= last.to) last.to = Math.max(last.to, span.to);
    else busy.push({ ...span });
  }
  const least = Math.max(FOLD_MS_MIN, WORK_SHARE * sumOf(busy, lengthOf));
  const parts: { from: number; to: number; readonly isFolded: boolean }[] = [];
  for (const span of busy) {
    const last = parts.at(-1);
    if (last !== undefined && span.from - last.to <= least) last.to = span.to;
    else {
      if (last !== undefined) parts.push({ from: last.to, to: span.from, isFolded: true });
      parts.push({ ...span, isFolded: false });
    }
  }
  const open = parts.filter(({ isFolded }) => !isFolded);
  const [folds, openMs] = [parts.length - open.length, sumOf(open, lengthOf)];
  const foldShare = openMs === 0 ? 1 / Math.max(1, folds) : Math.min(FOLD_SHARE, FOLDS_SHARE / folds);
  const perMs = openMs === 0 ? 0 : (1 - folds * foldShare) / openMs;
  let right = 0;
  return parts.map((part) => {
    const left = right;
    right += part.isFolded ? foldShare : perMs * lengthOf(part);
    return { ...part, left, right };
  });
}

function lengthOf({ from, to }: Span): number {
  return to - from;
}

export function placeOn(axis: Axis, at: number): number {
  let [low, high] = [0, axis.length - 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((axis[middle]?.to ?? 0) < at) low = middle + 1;
    else high = middle;
  }
  const stretch = axis[low];
  if (stretch === undefined) return 0;
  const share = Math.min(1, Math.max(0, (at - stretch.from) / (lengthOf(stretch) || 1)));
  return stretch.left + share * (stretch.right - stretch.left);
}

/** Labels that do not overlap on an axis of this many pixels. `place` is a label's left end. The longest folds are labelled first. */
export function labelsOn(axis: Axis, width: number, now: number): AxisLabel[] {
  const labels: AxisLabel[] = [];
  const sizeOf = (text: string): number => (text.length * LETTER + 8) / width;
  const add = (place: number, text: string, isFold: boolean): void => {
    const end = place + sizeOf(text);
    if (end <= 1.001 && labels.every((each) => end <= each.place || place >= each.place + sizeOf(each.text)))
      labels.push({ place, text, isFold });
  };
  for (const fold of axis.filter(({ isFolded }) => isFolded).sort((a, b) => lengthOf(b) - lengthOf(a))) {
    const text = duration(lengthOf(fold), true);
    const place = (fold.left + fold.right - sizeOf(text)) / 2;
    add(Math.max(0, Math.min(place, 1 - sizeOf(text))), text, true);
  }
  for (const stretch of axis.filter(({ isFolded }) => !isFolded)) {
    add(stretch.left, clock(stretch.from, now), false);
    const space = Math.floor(((stretch.right - stretch.left) * width) / TICK);
    if (space > 1) for (const { at, text } of ticksOf(stretch, space)) add(placeOn(axis, at), text, false);
  }
  return labels.sort((a, b) => a.place - b.place);
}
