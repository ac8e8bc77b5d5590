/** A time axis: maps times to positions, and chooses tick marks. */
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../lib/duration.ts';
import { clock, clockWithMs, minute } from './wording.ts';

const SECOND_MS = 1_000;
const steps = [
  ...[1, 2, 5, 10, 20, 50, 100, 200, 500],
  ...[1, 2, 5, 10, 30].map((each) => each * SECOND_MS),
  ...[1, 2, 5, 10, 30].map((each) => each * MINUTE_MS),
  ...[1, 3, 6, 12].map((each) => each * HOUR_MS),
  ...[1, 2, 7, 14, 28].map((each) => each * DAY_MS),
];

export interface Span {
  readonly from: number;
  readonly to: number;
}

/** The share at the end of the axis that has no space for a label. */
const END_SHARE = 0.03;

/** At most `max` round times within the span, in local time. `zoneMs` is the local offset from UTC. */
export function marksOf({ from, to }: Span, max: number, zoneMs = zoneOf(to)): readonly number[] {
  const least = (to - from) / max;
  const step = steps.find((each) => each >= least) ?? DAY_MS * Math.ceil(least / DAY_MS);
  const first = Math.ceil((from + zoneMs) / step) * step - zoneMs;
  const marks: number[] = [];
  const last = to - END_SHARE * (to - from);
  for (let at = first; at <= last && marks.length < max; at += step) marks.push(at);
  return marks;
}

/** The marks with labels, each only as precise as the marks require. */
export function ticksOf(span: Span, max: number): readonly { readonly at: number; readonly text: string }[] {
  const marks = marksOf(span, max);
  const isWhole = (ms: number): boolean => marks.every((at) => at % ms === 0);
  return marks.map((at) => ({
    at,
    text: isWhole(MINUTE_MS) ? minute(at) : isWhole(SECOND_MS) ? clock(at, at) : clockWithMs(at),
  }));
}

function zoneOf(at: number): number {
  return -new Date(at).getTimezoneOffset() * MINUTE_MS;
}

/** Maps a time to a position between `left` and `right`, clamped to the span. */
export function placeIn(
  { from, to }: Span,
  { left, right }: { readonly left: number; readonly right: number },
): (at: number) => number {
  const width = Math.max(1, to - from);
  return (at) => left + ((right - left) * (Math.min(to, Math.max(from, at)) - from)) / width;
}
