/**
 * The time rail's arithmetic: its span, and conversions between times, positions and entries. Positions are fractions of the
 * rail's width, from 0 to 1. Times are ledger time in milliseconds.
 */
import type { History, Line } from '../api/shapes.ts';

export interface Frame {
  readonly from: number;
  readonly to: number;
}

/** Maximum number of bars on the rail. */
const STEPS = 180;
/** The server aggregates in multiples of this interval. */
const GRAIN_MS = 5_000;

/** The duration of one bar. */
export function stepOf(spanMs: number): number {
  return Math.ceil(spanMs / STEPS / GRAIN_MS) * GRAIN_MS;
}

/** A position of the handle. A null `sequence` means the present. */
export interface Moment {
  readonly at: number;
  readonly sequence: number | null;
}

/**
 * The span to show, normally ending now. While the past is shown, it moves only to keep the moment in view. Its ends are
 * aligned to bar boundaries, so that bars scroll without changing.
 */
export function frameFor(of: {
  readonly now: number;
  readonly spanMs: number;
  /** The time being shown, or null for the present. */
  readonly moment: number | null;
  readonly before: Frame | null;
}): Frame {
  const { now, spanMs, moment, before } = of;
  const live = ending(now, spanMs);
  if (moment === null) return live;
  if (before !== null && before.to - before.from === spanMs && isIn(moment, before)) return before;
  return isIn(moment, live) ? live : ending(Math.min(now, moment + spanMs / 4), spanMs);
}

function ending(time: number, spanMs: number): Frame {
  const step = stepOf(spanMs);
  const to = Math.ceil(time / step) * step;
  return { from: to - spanMs, to };
}

function isIn(time: number, { from, to }: Frame): boolean {
  return time >= from && time <= to;
}

export function placeOf(time: number, { from, to }: Frame): number {
  return Math.min(1, Math.max(0, (time - from) / (to - from)));
}

export type Recorded = Pick<History, 'from' | 'step_ms' | 'figures' | 'moments' | 'oldest' | 'newest'>;

/** Estimates the last entry up to a time by interpolating within a bar. Null if the ledger has no entries. */
export function entryAt(time: number, history: Recorded): number | null {
  const { oldest, newest, from, step_ms: stepMs } = history;
  if (oldest === null || newest === null) return null;
  const { sequences } = history.figures;
  const step = Math.floor((time - from) / stepMs);
  const before = sequences[step - 1] ?? oldest.sequence;
  const after = sequences[Math.max(0, step)] ?? newest.sequence;
  const part = (time - from) / stepMs - step;
  const guess = Math.round(before + (after - before) * part);
  return Math.min(newest.sequence, Math.max(oldest.sequence, guess));
}

/** Estimates when an entry was written. Null if it is outside the bars. */
export function timeOf(sequence: number, { figures, from, step_ms: stepMs }: Recorded): number | null {
  const { sequences } = figures;
  const step = sequences.findIndex((last) => last >= sequence);
  if (step < 0) return null;
  const before = sequences[step - 1];
  const after = sequences[step] ?? sequence;
  if (before === undefined) return after === sequence ? from + stepMs : null;
  return from + stepMs * (step + (sequence - before) / (after - before));
}

/**
 * The moment at a position on the rail: a nearby notable event (unless `isFree`), or else the entry at that time. The right
 * end is the present.
 */
export function momentAt(
  place: number,
  of: { readonly frame: Frame; readonly history: Recorded; readonly near: number; readonly isFree: boolean },
): Moment {
  const { frame, history, near, isFree } = of;
  const { from, to } = frame;
  const at = from + place * (to - from);
  const newest = history.newest?.at ?? to;
  if (place >= 1 - near || at > newest) return { at: to, sequence: null };
  const best = isFree ? null : nearest(history.moments, at);
  if (best !== null && Math.abs(best.at - at) <= near * (to - from)) return best;
  const sequence = entryAt(at, history);
  return sequence === null ? { at: to, sequence } : { at: Math.max(at, history.oldest?.at ?? at), sequence };
}

function nearest(moments: readonly Line[], time: number): Line | null {
  return moments.reduce<Line | null>(
    (best, each) => (best === null || Math.abs(each.at - time) < Math.abs(best.at - time) ? each : best),
    null,
  );
}

/** The sequence of the previous or next notable event, or null. */
export function nextMoment(
  moments: readonly Line[],
  { from, isBack }: { readonly from: number; readonly isBack: boolean },
): number | null {
  const found = isBack
    ? moments.findLast(({ sequence }) => sequence < from)
    : moments.find(({ sequence }) => sequence > from);
  return found?.sequence ?? null;
}
