/** The bounds of what the state keeps of actors' calls, and what the leader makes of the calls in a report. */
import { expect, test } from 'vitest';
import { FORMAT_LATEST } from '../../../src/domain/base/format-table.ts';
import { METHODS_MAX, TALLY_CALLS, countCall } from '../../../src/domain/calls/method-counts.ts';
import {
  ACTORS_MAX,
  GROUPS_MAX,
  SPANS_MAX,
  addRejection,
  sweepRejections,
} from '../../../src/domain/calls/rejection-groups.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import { noChanges } from '../../../src/domain/reports/changes.ts';
import { endedCallsOf } from '../../../src/domain/reports/ended-calls.ts';
import { DAY_MS, HOUR_MS } from '../../../src/lib/duration.ts';
import { rejectedCalls } from '../../../src/runtime/reads/failures/rejected-calls.ts';
import { copyOf } from '../../../src/runtime/reads/past/copies.ts';
import { methodSummaries } from '../../../src/runtime/reads/statistics/method-summaries.ts';

const MINUTE_MS = 60_000;
const stateOf = () => Object.assign(emptyState(), { format: FORMAT_LATEST, at: DAY_MS });
const call = { type: 'cart', version: 1, method: 'add', tookMs: 1, outcome: 'returned' };
const rejection = {
  cause: 'a',
  type: 'cart',
  method: 'add',
  isAwaited: true,
  id: 'one',
  call: 1,
  version: 1,
  error: { message: 'no' },
};

test('the share and the durations follow the latest calls, and the counts keep all', () => {
  const state = stateOf();
  for (let i = 0; i < 10_000; i += 1) countCall(state, call);
  for (let i = 0; i < 2 * TALLY_CALLS; i += 1) {
    state.at += MINUTE_MS;
    countCall(state, { ...call, tookMs: 200, outcome: 'unawaited' });
  }
  expect(methodSummaries(state, { type: 'cart' }, state.at)).toMatchObject([
    { calls: 10_500, rejected: 500, rejectedShare: 1, durationMs: { p50: 200 }, recent: { calls: 6 } },
  ]);
  expect([...state.methodCounts.values()][0].minutes).toHaveLength(61);
});

test('the method that was called longest ago gives way', () => {
  const state = stateOf();
  for (let version = 1; version <= 2 * METHODS_MAX; version += 1) {
    state.at += 1;
    countCall(state, { ...call, method: 'steady' });
    countCall(state, { ...call, version });
  }
  expect(state.methodCounts.size).toBe(METHODS_MAX);
  expect(methodSummaries(state, { type: 'cart', onVersion: 1 }, state.at)).toMatchObject([
    { method: 'steady', calls: 2 * METHODS_MAX },
  ]);
});

test('a flood of errors or of actors displaces no rare rejection, and stays counted', () => {
  const state = stateOf();
  addRejection(state, { ...rejection, cause: 'rare', isAwaited: false });
  addRejection(state, { ...rejection, cause: 'other', method: 'remove' });
  for (let i = 0; i < 2 * GROUPS_MAX; i += 1) addRejection(state, { ...rejection, cause: `flood-${i}` });
  for (let i = 0; i < 2 * ACTORS_MAX; i += 1) addRejection(state, { ...rejection, id: `actor-${i}` });
  const { calls } = rejectedCalls(state, {}, state.at);
  expect(calls).toHaveLength(GROUPS_MAX);
  expect(calls.slice(0, 2).map(({ group }) => group.cause)).toEqual(['rare', 'other']);
  expect(calls.at(-1).count).toBe(2 * ACTORS_MAX);
  expect(calls.at(-1).actors).toHaveLength(ACTORS_MAX - GROUPS_MAX + 1);
  state.tasks.peek = (id) => ({ spec: { options: { name: id } } });
  expect(rejectedCalls(state, { name: 'actor-0' }, state.at)).toEqual({ calls: [], isComplete: false });
});

test('of steady rejections, any range up to a week is counted to within a sixth, and older ones go', () => {
  const state = stateOf();
  for (let minute = 0; minute < 12 * 24 * 60; minute += 1) {
    state.at += MINUTE_MS;
    sweepRejections(state);
    addRejection(state, rejection);
  }
  expect(state.rejectionGroups.get('a').spans.length).toBeLessThanOrEqual(SPANS_MAX);
  for (const ms of [10 * MINUTE_MS, HOUR_MS, 6 * HOUR_MS, DAY_MS, 3 * DAY_MS, 7 * DAY_MS, Infinity]) {
    const [{ count }] = rejectedCalls(state, { since: state.at - ms }, state.at).calls;
    const exact = Math.min(ms, 7 * DAY_MS) / MINUTE_MS + 1;
    expect(count).toBeGreaterThanOrEqual(exact);
    expect(count).toBeLessThanOrEqual((exact * 7) / 6);
  }
  state.at += 8 * DAY_MS;
  expect(rejectedCalls(state, {}, state.at).calls).toEqual([]);
  sweepRejections(state);
  expect(state.rejectionGroups.size).toBe(0);
});

test('a past state does not change with the present', () => {
  const state = stateOf();
  const add = () => {
    countCall(state, call);
    addRejection(state, rejection);
  };
  add();
  const past = copyOf(state);
  const before = canonical(past);
  add();
  expect(canonical(past)).toBe(before);
});

const actor = { spec: { type: 'cart' }, durable: { isActor: true } };
const read = ['add', 'add', 'steal'].map((type, i) => ({ kind: 'sent', number: i + 1, type }));

test('only the calls that a report reads are counted, and only once', () => {
  const changes = { ...noChanges, calls: [{ number: 1 }, { number: 1 }, { number: 9 }] };
  expect(endedCallsOf({ state: stateOf() }, actor, changes, read)).toEqual([{ number: 1 }]);
});
