/** Tasks that keep coming back do not shut out those that have been ready for longer. Every fleet here is full. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { runsOf } from '../../support/sample.ts';
import { BusyFleet, TICK_MS } from '../support/busy-fleet.ts';
import { decideDrain } from '../../../src/domain/members/decide-members.ts';

const quick = { runMs: TICK_MS };
const poller = { ...quick, returns: 'poll' } as const;
const gapsIn = (positions: number[]) => positions.slice(1).map((each, i) => each - positions[i]);
const firstStartOf = (fleet: BusyFleet, id: TaskId) => fleet.starts.find((each) => each.id === id)?.at;

describe.each([
  ['retries of its type', { ...quick, returns: 'retry' }, {}],
  ['woken tasks of another type', poller, { type: 'poll' }],
] as const)('behind %s', (_, behaviour, given) => {
  test('the longest-ready task waits 10 s, and then gets every eighth start', () => {
    const fleet = new BusyFleet(1);
    fleet.work(behaviour, given);
    const backlog = fleet.work(quick, {}, 5);
    const submittedAt = fleet.at;
    fleet.run(25_000);
    expect(firstStartOf(fleet, backlog[0])).toBe(submittedAt + TICK_MS + 10_000);
    expect(gapsIn(fleet.positionsOf(backlog))).toEqual([8, 8, 8, 8]);
    expect(fleet.starts.filter(({ id }) => backlog.includes(id)).map(({ id }) => id)).toEqual(backlog);
  });
});

test('a stall ends when the longest-ready task starts in its ordinary turn', () => {
  const fleet = new BusyFleet(1);
  fleet.work({ runMs: 8_000 });
  fleet.tick();
  const pollers = fleet.work(poller, { type: 'poll' }, 1);
  const backlog = fleet.work(quick, {}, 3);
  fleet.run(16_000);
  fleet.emit({ type: 'work.paused', id: 'type:poll' });
  fleet.tick();
  fleet.emit({ type: 'work.resumed', id: 'type:poll' });
  const resumedAt = fleet.at;
  fleet.run(12_000);
  expect(fleet.positionsOf(pollers).length).toBeGreaterThan(60);
  expect(firstStartOf(fleet, backlog[0])).toBe(resumedAt - TICK_MS);
  expect(firstStartOf(fleet, backlog[1])).toBe(resumedAt + 10_000);
});

test('older tasks that start for the first time are no stall', () => {
  const fleet = new BusyFleet(1);
  const batch = fleet.work(quick, { delayMs: 1_000 }, 80);
  fleet.work({ runMs: 2_000 });
  const [later] = fleet.work(quick);
  fleet.run(25_000);
  expect(fleet.positionsOf([later])).toEqual([batch.length + 1]);
});

test('older tasks that come back once each keep their order', () => {
  const fleet = new BusyFleet(80);
  const wave = fleet.work({ ...poller, restMs: 30_000 }, {}, 80);
  fleet.run(29_000);
  fleet.limit('*', { running: 1 });
  fleet.work({ runMs: 2_000 });
  const [later] = fleet.work(quick);
  fleet.run(25_000);
  expect(fleet.positionsOf([later])).toEqual([2 * wave.length + 1]);
});

test('priorities stay strict', () => {
  const fleet = new BusyFleet(1);
  fleet.work(poller, { priority: 6 });
  const low = fleet.work(quick);
  fleet.run(30_000);
  expect(fleet.positionsOf(low)).toEqual([]);
});

test('starts on other agents do not end a stall', () => {
  const fleet = new BusyFleet(1);
  fleet.join('gpu', { slots: 1, handles: ['train'] });
  decideDrain(fleet, 'a');
  fleet.join('cpu', { slots: 1, handles: ['scan'] });
  fleet.work(poller, { type: 'train' });
  fleet.work(quick, { type: 'scan' }, 100);
  const starved = fleet.work(quick, { type: 'train' });
  fleet.run(11_000);
  expect(fleet.positionsOf(starved)).toHaveLength(1);
});

test('tasks on different agents compete for a limit', () => {
  const fleet = new BusyFleet(1);
  fleet.join('gpu', { slots: 1, handles: ['train'], capabilities: ['gpu'] });
  fleet.limit('*', { running: 1 });
  fleet.work(poller);
  const starved = fleet.work(quick, { type: 'train', requiredCapabilities: ['gpu'] });
  fleet.run(10_000);
  expect(fleet.positionsOf(starved)).toHaveLength(0);
  fleet.run(1_000);
  expect(fleet.positionsOf(starved)).toHaveLength(1);
});

describe('of the tasks that were started for their wait', () => {
  const long = { runMs: 3_600_000 };

  test('one of three slots is held, also if they come one by one', () => {
    const fleet = new BusyFleet(3);
    fleet.work(poller, { type: 'poll' }, 3);
    const exports = [0, 1, 2].flatMap(() => {
      const ids = fleet.work(long);
      fleet.run(25_000);
      return ids;
    });
    expect(fleet.positionsOf(exports)).toHaveLength(1);
  });

  test.each([
    [5, null, 0, 1],
    [6, null, 0, 2],
    [12, null, 0, 4],
    [12, 6, 0, 2],
    [12, null, 3, 3],
  ])('of %d slots, with a limit of %j and %d daemons, %d run at a time', (slots, running, daemons, count) => {
    const fleet = new BusyFleet(slots);
    if (running !== null) fleet.limit('*', { running });
    fleet.work(long, { type: 'watch', options: { daemon: true } }, daemons);
    fleet.work(poller, { type: 'poll' }, slots);
    const exports = fleet.work(long, {}, 6);
    fleet.run(20_000);
    expect(fleet.positionsOf(exports)).toHaveLength(count);
  });

  test('daemons do not hold up the next', () => {
    const fleet = new BusyFleet(3);
    fleet.work(poller, { type: 'poll' }, 3);
    const daemons = fleet.work(long, { options: { daemon: true } }, 2);
    fleet.run(13_000);
    expect(fleet.positionsOf(daemons)).toHaveLength(2);
  });

  test.each(['*', 'tenant:*'])('several run if the rate limit %s holds the queue', (name) => {
    const fleet = new BusyFleet(20);
    fleet.limit(name, { starts: 2, perMs: 1_000 });
    fleet.work(poller, { group: 'tenant:a' }, 2);
    const exports = fleet.work(long, { group: 'tenant:a' }, 3);
    fleet.run(30_000);
    expect(fleet.positionsOf(exports)).toHaveLength(3);
  });

  test('a costly one reserves its window', () => {
    const fleet = new BusyFleet(20);
    fleet.limit('*', { starts: 4, perMs: 1_000 });
    fleet.work(poller, {}, 3);
    const costly = fleet.work(quick, { cost: 4 });
    fleet.run(15_000);
    expect(fleet.positionsOf(costly)).toHaveLength(1);
  });
});

const returning = fc.record({
  runMs: fc.constantFrom(250, 500, 1_500),
  returns: fc.constantFrom('retry' as const, 'poll' as const),
  restMs: fc.constantFrom(1, 1, 1_000),
  type: fc.constantFrom('scan', 'poll', 'actor'),
});
const loads = fc.record({
  slots: fc.integer({ min: 1, max: 3 }),
  old: fc.array(returning, { minLength: 3, maxLength: 7 }),
  limit: fc.constantFrom(null, null, { running: 2 }, { starts: 3, perMs: 1_000 }),
  group: fc.constantFrom(undefined, 'tenant:a'),
  /** One for each second. */
  events: fc.array(
    fc.oneof(
      { weight: 24, arbitrary: fc.constant(null) },
      { weight: 1, arbitrary: fc.constant('failOver' as const) },
      {
        weight: 5,
        arbitrary: fc.record({ runMs: fc.constantFrom(250, 4_000), type: fc.constantFrom('scan', 'mail') }),
      },
    ),
    { minLength: 50, maxLength: 50 },
  ),
});

test('the longest-ready task starts within 10 s and eight starts, once the last task that was started for its wait has ended', async () => {
  let promotions = 0;
  await fc.assert(
    fc.property(loads, ({ slots, old, limit, group, events }) => {
      const fleet = new BusyFleet(slots);
      if (limit !== null) fleet.limit('*', limit);
      /** In the order in which they became ready. */
      const ready = new Map<TaskId, number>();
      const promoted = new Set<TaskId>();
      // From the first start that passes the longest-ready task. A new leader, or a promoted task that still runs, puts that off.
      let passed: { since: number; starts: number; by: TaskId[] } | null = null;
      fleet.beforeEvent = (event) => {
        if (event.type !== 'task.assigned') return;
        const ordinals = [...ready.keys()].map((id) => fleet.task(id).ordinal);
        const isLongestReady = ready.get(event.id) === Math.min(...ready.values());
        if (isLongestReady && fleet.task(event.id).ordinal > Math.min(...ordinals)) {
          promoted.add(event.id);
          promotions += 1;
        }
        if (isLongestReady || promoted.size > 0) passed = null;
        else {
          passed ??= { since: fleet.at, starts: 0, by: [] };
          const hasRepeat = new Set(passed.by).size < passed.by.length;
          if (hasRepeat && fleet.at - passed.since >= 10_000) passed.starts += 1;
          passed.by.push(event.id);
          expect(passed.starts).toBeLessThan(8);
        }
      };
      fleet.afterEvent = () => {
        for (const { spec, status } of fleet.state.tasks.values()) {
          if (status !== 'pending') ready.delete(spec.id);
          else if (!ready.has(spec.id)) ready.set(spec.id, fleet.at);
          if (status !== 'assigned' && status !== 'running') promoted.delete(spec.id);
        }
      };
      for (const { type, ...behaviour } of old) fleet.work(behaviour, { type, group });
      for (const event of events) {
        if (event === 'failOver') {
          fleet.failOver();
          passed = null;
          for (const id of ready.keys()) ready.set(id, storedReadyTime(fleet, id));
        } else if (event !== null) fleet.work({ runMs: event.runMs }, { type: event.type, group });
        fleet.run(1_000);
      }
    }),
    { numRuns: runsOf(40) },
  );
  expect(promotions).toBeGreaterThan(40);
});

/** A new leader does not know when a backoff ended, and counts from the failure. */
function storedReadyTime(fleet: BusyFleet, id: TaskId): number {
  const { submittedAt, durable, attempts } = fleet.task(id);
  return Math.max(submittedAt, durable?.wokenAt ?? 0, attempts.at(-1)?.endedAt ?? 0);
}
