/** Counts the ended calls of actors by type, version and method. */
import { HOUR_MS } from '../../lib/duration.ts';
import { roundedDuration } from '../../lib/rounded-duration.ts';
import type { FleetState } from '../base/state.ts';
import { methodKeyOf, type CallTally, type MethodCounts } from './calls-model.ts';

/** Of all types and versions together. Beyond that, the one that was called longest ago is forgotten. */
export const METHODS_MAX = 500;
/** The calls in a full tally. The latest calls of a method are thus between this many and twice as many. */
export const TALLY_CALLS = 250;
const MINUTE_MS = 60_000;

export interface CountedCall extends Pick<MethodCounts, 'type' | 'version' | 'method'> {
  readonly tookMs: number | undefined;
  readonly outcome: 'returned' | 'rejected' | 'unawaited';
}

export function countCall({ methodCounts, at }: FleetState, call: CountedCall): void {
  const counts = methodCounts.get(methodKeyOf(call)) ?? addMethod(methodCounts, call, at);
  if (counts.tallies[2].calls >= TALLY_CALLS) {
    const [earlier, previous, full] = counts.tallies;
    counts.tallies = [sumOfTallies([earlier, previous]), full, emptyTally()];
  }
  const tally = counts.tallies[2];
  const minute = minuteOf(counts, at);
  counts.lastAt = at;
  tally.calls += 1;
  minute[1] += 1;
  if (call.tookMs !== undefined) {
    tally.totalMs += call.tookMs;
    addDuration(tally, roundedDuration(call.tookMs), 1);
  }
  if (call.outcome === 'returned') return;
  counts.lastRejectedAt = at;
  tally.rejected += 1;
  minute[2] += 1;
  if (call.outcome === 'unawaited') tally.unawaited += 1;
}

export function sumOfTallies(tallies: readonly CallTally[]): CallTally {
  const sum = emptyTally();
  for (const { calls, rejected, unawaited, totalMs, durations } of tallies) {
    sum.calls += calls;
    sum.rejected += rejected;
    sum.unawaited += unawaited;
    sum.totalMs += totalMs;
    for (const [ms, count] of durations) addDuration(sum, ms, count);
  }
  return sum;
}

/** The calls from the start of the minute that contains `since`, which is at most an hour ago. */
export function callsSince({ minutes }: MethodCounts, since: number): Pick<CallTally, 'calls' | 'rejected'> {
  const sum = { calls: 0, rejected: 0 };
  for (const [startedAt, calls, rejected] of minutes) {
    if (startedAt + MINUTE_MS <= since) continue;
    sum.calls += calls;
    sum.rejected += rejected;
  }
  return sum;
}

function emptyTally(): CallTally {
  return { calls: 0, rejected: 0, unawaited: 0, totalMs: 0, durations: [] };
}

function addDuration({ durations }: CallTally, ms: number, count: number): void {
  const known = durations.find((each) => each[0] === ms);
  if (known === undefined) durations.push([ms, count]);
  else known[1] += count;
}

function addMethod(
  all: FleetState['methodCounts'],
  { type, version, method }: CountedCall,
  at: number,
): MethodCounts {
  if (all.size >= METHODS_MAX)
    all.delete(methodKeyOf([...all.values()].reduce((a, b) => (b.lastAt < a.lastAt ? b : a))));
  const tallies: MethodCounts['tallies'] = [emptyTally(), emptyTally(), emptyTally()];
  const counts = {
    type,
    version,
    method,
    firstAt: at,
    lastAt: at,
    lastRejectedAt: null,
    tallies,
    minutes: [],
  };
  all.set(methodKeyOf(counts), counts);
  return counts;
}

function minuteOf({ minutes }: MethodCounts, at: number): MethodCounts['minutes'][number] {
  const startedAt = at - (at % MINUTE_MS);
  const last = minutes.at(-1);
  if (last !== undefined && last[0] >= startedAt) return last;
  const minute: MethodCounts['minutes'][number] = [startedAt, 0, 0];
  minutes.push(minute);
  minutes.splice(
    0,
    minutes.findIndex((each) => each[0] >= startedAt - HOUR_MS),
  );
  return minute;
}
