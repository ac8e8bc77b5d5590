/**
 * A multiset of ledger times in bounded memory. It is exact for up to 63 different times. Beyond that, close times share a span, which
 * is at most a second wide, or a twentieth of its age.
 */

/** In ascending order, and disjoint. */
export type TimeSpans = Span[];
type Span = [from: number, to: number, count: number];

const THINNED_EVERY = 64;
const WIDTH_SHARE = 0.05;
const WIDTH_MIN_MS = 1_000;

export function addTime(spans: TimeSpans, time: number, now: number): void {
  const place = placeOf(spans, time);
  const span = spans[place];
  if (span !== undefined && time <= span[1]) span[2] += 1;
  else {
    spans.splice(place + 1, 0, [time, time, 1]);
    if (spans.length % THINNED_EVERY === 0) thin(spans, now);
  }
}

/** If the set lacks this time, it loses the nearest earlier one, or else its first. */
export function removeTime(spans: TimeSpans, time: number): void {
  const place = Math.max(0, placeOf(spans, time));
  const span = spans[place];
  if (span !== undefined && (span[2] -= 1) === 0) spans.splice(place, 1);
}

/** Infinity if the set is empty. */
export function earliestTime(spans: TimeSpans): number {
  return spans[0]?.[0] ?? Infinity;
}

/** How many of the times are certainly not after this one. */
export function countTimesBy(spans: TimeSpans, time: number): number {
  return spans.reduce((sum, [, to, count]) => (to <= time ? sum + count : sum), 0);
}

/** Of the last span that does not begin after the time, or -1. */
function placeOf(spans: TimeSpans, time: number): number {
  let [low, high] = [0, spans.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((spans[middle] as Span)[0] <= time) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

function thin(spans: TimeSpans, now: number): void {
  for (const span of spans.splice(0)) {
    const [last, [, to, count]] = [spans.at(-1), span];
    if (last === undefined || to - last[0] > Math.max(WIDTH_MIN_MS, WIDTH_SHARE * (now - to)))
      spans.push(span);
    else spans[spans.length - 1] = [last[0], to, last[2] + count];
  }
}
