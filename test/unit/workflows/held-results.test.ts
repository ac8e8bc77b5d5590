import { expect, test } from 'vitest';
import { problem } from '../../../src/domain/base/errors.ts';
import type { Clock } from '../../../src/ports.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { HeldResults } from '../../../src/runtime/agent/workflows/held-results.ts';
import type { AgentReport } from '../../../src/runtime/agent/reports/reports.ts';
import { reconcile } from '../../../src/runtime/leader/dispatch/reconcile.ts';
import { Harness } from '../support/harness.ts';

const large = 'x'.repeat(2 ** 20);
const stepOf = (name: string, value = '1') => ({ changes: { values: [{ name, value, kind: 'step' }] } });
const idOf = (i: number) => `task-${i}` as TaskId;
const deferralOf = (id: TaskId, code = 'LIMIT_REACHED'): AgentReport => ({
  kind: 'failed',
  id,
  attempt: 1,
  error: { message: 'full', code },
  isFinal: false,
  retryLater: { afterMs: 1 },
});

function holder() {
  const reports: AgentReport[] = [];
  const warnings: string[] = [];
  const log = {
    debug() {},
    info() {},
    error() {},
    warn: (_: unknown, text: string) => void warnings.push(text),
  };
  const timers: (() => void)[] = [];
  const clock = { setTimeout: (run: () => void) => timers.push(run), clearTimeout() {} } as unknown as Clock;
  const held = new HeldResults({
    report: (report) => reports.push(report),
    clock,
    log,
    onForgotten() {},
    onHolding() {},
  });
  const sent = () =>
    reports
      .splice(0)
      .map((each) => (each.kind === 'saved' ? [each.commit, each.changes.values?.[0]?.name] : each.kind));
  return { held, sent, warnings, timers };
}

test('offers commits one at a time in order, and pauses after a refusal until it is asked again', () => {
  const { held, sent } = holder();
  const id = idOf(1);
  const report = held.keep(deferralOf(id), { commits: [stepOf('a'), stepOf('b')], number: 5 }, 'job');
  expect(report).toMatchObject({ retryLater: { isHeld: true } });
  held.offer(id, 1);
  held.offer(id, 1);
  held.answered(id, 1, null);
  held.answered(id, 1, problem('LIMIT_REACHED', 'full'));
  expect(sent()).toEqual([
    [6, 'a'],
    [7, 'b'],
  ]);
  held.offer(id, 1);
  held.answered(id, 1, null);
  expect(sent()).toEqual([[8, 'b'], 'returned']);
});

test('lets the task continue after a permanent refusal', () => {
  const { held, sent } = holder();
  const id = idOf(1);
  held.keep(deferralOf(id), { commits: [stepOf('a'), stepOf('b')], number: 0 }, 'job');
  held.offer(id, 1);
  held.answered(id, 1, problem('TOO_LARGE', 'too many'));
  expect(sent()).toEqual([[1, 'a'], 'returned']);
});

test("holds nothing for a handler's own RetryLater", () => {
  const report = deferralOf(idOf(1), 'BUSY');
  expect(holder().held.keep(report, { commits: [stepOf('a')], number: 0 }, 'job')).toBe(report);
});

test('forgets the oldest results beyond 64 MiB, and warns once', () => {
  const { held, sent, warnings } = holder();
  const ids = Array.from({ length: 100 }, (_, i) => idOf(i));
  for (const id of ids) held.keep(deferralOf(id), { commits: [stepOf('a', large)], number: 0 }, 'job');
  for (const id of ids) held.offer(id, 1);
  expect(sent()).toEqual([...Array<unknown>(37).fill('returned'), ...Array<unknown>(63).fill([1, 'a'])]);
  expect(warnings).toHaveLength(1);
});

const streamRefusal = { ...problem('LIMIT_REACHED', 'the value stream is full'), uploadBytes: large.length };

test('forgets nothing that waits for the value stream, and announces the types at 64 and 128 MiB', () => {
  const { held, sent } = holder();
  const ids = Array.from({ length: 130 }, (_, i) => idOf(i));
  const announced = ids.map((id) => {
    held.keep(deferralOf(id), { commits: [stepOf('a', large)], number: 0, streamRefusal }, 'job');
    return held.holding;
  });
  expect([62, 63, 126, 127].map((i) => announced[i]?.isFull)).toEqual([undefined, false, false, true]);
  expect(held.holding?.types).toEqual(['job']);
  // Results that wait for memory exceed their own bound.
  for (let i = 200; i < 270; i += 1)
    held.keep(deferralOf(idOf(i)), { commits: [stepOf('a', large)], number: 0 }, 'job');
  for (const id of ids) held.offer(id, 1);
  expect(sent()).toEqual(Array<unknown>(130).fill([1, 'a']));
  for (const id of ids) held.answered(id, 1, null);
  expect([held.holding, held.uploads]).toEqual([null, 0]);
});

test('keeps an outcome through temporary refusals, and asks again whether it is wanted', () => {
  const { held, sent, timers } = holder();
  const id = idOf(1);
  const outcome: AgentReport = { kind: 'completed', id, attempt: 1, result: large };
  expect(held.keepOutcome(outcome, streamRefusal, 'job')).toBe(true);
  timers.pop()?.();
  held.offer(id, 1);
  expect(held.keepOutcome(outcome, problem('LIMIT_REACHED', 'a mailbox is full'))).toBe(true);
  held.offer(id, 1);
  expect(sent()).toEqual(['failed', 'failed', 'completed', 'completed']);
  expect([held.keepOutcome(outcome, problem('TOO_LARGE', 'too large')), held.uploads]).toEqual([false, 0]);
});

test.each([true, false])(
  'a late heartbeat aborts a deferred attempt unless it holds results (%s)',
  (isHeld) => {
    const fleet = new Harness();
    const { id: agent, incarnation } = fleet.join('a');
    const id = fleet.running('a');
    fleet.report(id, { ...deferralOf(id), retryLater: { afterMs: 1, isHeld } });
    const aborted: string[] = [];
    const dispatch = { isUndelivered: () => false, abort: (_, each) => aborted.push(each.id), flush() {} };
    const leader = { state: fleet.state, committer: { afterFreshCommit: (run) => run() }, dispatch };
    reconcile(
      leader,
      { id: agent, incarnation, running: [{ id, attempt: 1 }], reportsPending: 0 },
      new Map(),
    );
    expect(aborted).toEqual(isHeld ? [] : [id]);
  },
);
