/** The three rules by which placement keeps tasks from agents that fail them. */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decideDrain } from '../../../src/domain/members/decide-members.ts';
import { TYPES_MAX } from '../../../src/domain/placement/choice/failing/streaks.ts';
import { beginCleanup, endsGracefully } from '../../../src/domain/tasks/cleanup.ts';
import { endCancelled } from '../../../src/domain/tasks/end-task.ts';
import { FailingFleet } from '../support/failing-fleet.ts';

const agentsOf = (placed) => Object.values(placed);

function allowCleanup(fleet, id) {
  fleet.emit({ type: 'task.saved', id, attempt: fleet.task(id).attempt, cleanupMs: 1_000 });
}

/** `bad` has failed five tasks, and `good` is full. */
function withStreak(given = {}, settings = {}) {
  const fleet = new FailingFleet({ bad: 10, good: 1 }, settings);
  const busy = fleet.runOn('good');
  return { fleet, busy, ids: fleet.failOn('bad', 5, given) };
}

/** `bad` is excluded, and no task is open. */
function withExclusion(settings = {}) {
  const fleet = new FailingFleet({ bad: 10, good: 1 }, settings);
  fleet.finishOn('good', fleet.failOn('bad', 5));
  fleet.finishOn('good', fleet.failOn('bad', 1));
  return fleet;
}

describe('a retry', () => {
  it('goes to a free agent that has not failed it, even a busier one', () => {
    const fleet = new FailingFleet({ bad: 10, good: 2 }, { excludeAfterFailures: 0 });
    fleet.runOn('good');
    const [first, second] = fleet.failOn('bad', 2);
    expect(fleet.place()).toEqual({ [first]: 'good', [second]: 'bad' });
  });

  it('does so under a new leader, which has forgotten the streak', () => {
    const { fleet, busy } = withStreak();
    fleet.completed(busy);
    fleet.placement = fleet.newPlacement();
    expect(agentsOf(fleet.place())).toEqual(['good', 'bad', 'bad', 'bad', 'bad']);
  });

  it('stays on the agent that it is for', () => {
    const { fleet, busy } = withStreak({ options: { agent: 'bad' } });
    fleet.completed(busy);
    expect(agentsOf(fleet.place())).toEqual(Array(5).fill('bad'));
  });
});

describe('after a streak', () => {
  it('retries wait for the sound agent, block no other task, and keep their order', () => {
    const { fleet, busy, ids } = withStreak();
    const fresh = fleet.submit();
    expect(fleet.place()).toEqual({ [fresh]: 'bad' });
    endCancelled(fleet, fleet.task(ids[0]));
    fleet.completed(busy);
    expect(fleet.place()).toEqual({ [ids[1]]: 'good' });
    expect([...fleet.placement.queueHeads()]).toEqual([]);
  });

  it('the least-tried retry is a probe every 30 s, and its success ends the wait', () => {
    const { fleet, ids } = withStreak();
    fleet.failed(fleet.rerunOn('bad', ids[0]));
    expect(fleet.place(29_999)).toEqual({});
    expect(fleet.placement.roomAt).toBe(fleet.at + 1);
    expect(fleet.place(1)).toEqual({ [ids[1]]: 'bad' });
    fleet.failed(ids[1]);
    expect(fleet.place(29_999)).toEqual({});
    expect(fleet.place(1)).toEqual({ [ids[2]]: 'bad' });
    fleet.completed(ids[2]);
    expect(agentsOf(fleet.place())).toHaveLength(4);
  });

  it.each([
    ['ten minutes', {}, 600_000],
    ['half of its time to expiry', { options: { expiresMs: 100_000 } }, 50_000],
  ])('a task waits for %s in all', (_, given, ms) => {
    const { fleet, ids } = withStreak(given);
    fleet.place(0);
    expect(fleet.place(ms - 1)).toEqual({ [ids[0]]: 'bad' });
    fleet.failed(ids[0]);
    expect(fleet.place(0)).toEqual({});
    expect(agentsOf(fleet.place(1))).toHaveLength(5);
    for (const id of ids) fleet.failed(id);
    expect(agentsOf(fleet.place())).toHaveLength(5);
  });

  it.each([
    ['has run the type lately', 599_000, 0],
    ['has not', 600_000, 5],
  ])('retries wait or not if the other agent is full of other work, and %s', (_, ms, placed) => {
    const fleet = new FailingFleet({ bad: 10, good: 1 });
    const id = fleet.submit({ options: { agent: 'good' } });
    fleet.place();
    fleet.completed(id);
    fleet.runOn('good', { type: 'other' });
    fleet.wait(ms);
    fleet.failOn('bad', 5);
    expect(agentsOf(fleet.place())).toHaveLength(placed);
  });

  it.each([
    [2, 5_000],
    [1, 30_000],
  ])('with %i retries, the first probe comes after %i ms', (maxRetries, ms) => {
    const { fleet, ids } = withStreak({ maxRetries });
    fleet.place(0);
    expect(fleet.place(ms - 1)).toEqual({});
    expect(fleet.place(1)).toEqual({ [ids[0]]: 'bad' });
    fleet.failed(ids[0]);
    fleet.place(0);
    expect(fleet.place(29_999)).toEqual({});
  });

  it('the wait ends when the sound agent drains', () => {
    const { fleet } = withStreak();
    expect(fleet.place()).toEqual({});
    decideDrain(fleet, 'good');
    expect(agentsOf(fleet.place())).toHaveLength(5);
  });

  it('nothing waits in a shared outage, and after it a probe comes at once', () => {
    const fleet = new FailingFleet({ a: 1, b: 1 });
    for (const agent of ['a', 'b']) fleet.failOn(agent, 5);
    const placed = fleet.place();
    expect(agentsOf(placed).sort()).toEqual(['a', 'b']);
    const [first, second] = Object.keys(placed);
    fleet.failed(first);
    fleet.completed(second);
    expect(agentsOf(fleet.place()).sort()).toEqual(['a', 'b']);
  });
});

describe('there is no streak', () => {
  const later = { kind: 'failed', error: { message: 'busy' }, isFinal: false, retryLater: { afterMs: 1 } };
  it.each([
    ['a repeated task', (fleet, ids) => fleet.failed(fleet.rerunOn('bad', ids[0]))],
    ['another type', (fleet) => fleet.failOn('bad', 1, { type: 'other' })],
    ['a final error', (fleet) => fleet.failed(fleet.runOn('bad', { maxRetries: 0 }), true)],
    ['RetryLater', (fleet) => fleet.report(fleet.runOn('bad'), later)],
    ['a failure after a success', (fleet) => [fleet.completed(fleet.runOn('bad')), fleet.failOn('bad', 1)]],
  ])('from four tasks and %s', (_, fifth) => {
    const fleet = new FailingFleet({ bad: 10, good: 1 });
    fleet.runOn('good');
    const ids = fleet.failOn('bad', 4);
    fifth(fleet, ids);
    expect(Object.keys(fleet.place())).toEqual(expect.arrayContaining(ids));
  });

  it('with excludeAfterFailures: 0', () => {
    expect(agentsOf(withStreak({}, { excludeAfterFailures: 0 }).fleet.place())).toHaveLength(5);
    expect(withExclusion({ excludeAfterFailures: 0 }).isExcluded('bad')).toBe(false);
  });
});

describe('an exclusion', () => {
  it('takes three successes elsewhere, and a failure that began after them', () => {
    const fleet = new FailingFleet({ bad: 10, good: 1 });
    const ids = fleet.failOn('bad', 5);
    fleet.finishOn('good', ids.slice(0, 2));
    fleet.failOn('bad', 1);
    const early = fleet.runOn('bad');
    fleet.finishOn('good', [ids[2]]);
    fleet.failed(early);
    expect(fleet.isExcluded('bad')).toBe(false);
    fleet.failOn('bad', 1);
    expect(fleet.isExcluded('bad')).toBe(true);
  });

  it('does not follow from tasks that the other agent has failed too', () => {
    const fleet = new FailingFleet({ a: 1, b: 1 });
    for (const id of fleet.failOn('a', 5)) {
      fleet.failed(fleet.rerunOn('b', id));
      fleet.finishOn('b', [id]);
    }
    fleet.failOn('a', 1);
    expect(fleet.isExcluded('a')).toBe(false);
  });

  it('does not follow from an outage that returns', () => {
    const fleet = new FailingFleet({ a: 1, b: 1 });
    fleet.finishOn('b', fleet.failOn('a', 5));
    fleet.failOn('b', 5);
    fleet.failOn('a', 1);
    expect(fleet.isExcluded('a')).toBe(false);
  });

  it.each([
    [0, 1, true],
    [0, 0, false],
    [0.1, 1, false],
  ])('follows from a streak with a health of %s beside %s: %s', (own, other, isExcluded) => {
    const { fleet } = withStreak({ maxRetries: 0 });
    fleet.health.set('bad', own).set('good', other);
    fleet.place();
    expect(fleet.isExcluded('bad')).toBe(isExcluded);
  });

  it('has probes at doubling intervals of up to five minutes, until one succeeds', () => {
    const fleet = withExclusion();
    fleet.runOn('good');
    const ids = fleet.submitAll(Array(10).fill({ maxRetries: 0 }));
    fleet.wait(-1);
    for (const [i, seconds] of [30, 60, 120, 240, 300, 300].entries()) {
      expect(fleet.place(seconds * 1_000 - 1)).toEqual({});
      expect(fleet.place(1)).toEqual({ [ids[i]]: 'bad' });
      if (i < 5) fleet.failed(ids[i]);
    }
    fleet.completed(ids[5]);
    expect(agentsOf(fleet.place())).toHaveLength(4);
  });

  it('has a probe whenever half of the time of a waiting task has passed, at most every 5 s', () => {
    const fleet = withExclusion();
    fleet.runOn('good');
    const ids = fleet.submitAll(Array(5).fill({ maxRetries: 0, options: { expiresMs: 28_000 } }));
    for (const [i, ms] of [14_000, 7_000, 5_000].entries()) {
      expect(fleet.place(ms - 1)).toEqual({});
      expect(fleet.placement.roomAt).toBe(fleet.at + 1);
      expect(fleet.place(1)).toEqual({ [ids[i]]: 'bad' });
      if (i < 2) fleet.failed(ids[i]);
    }
    fleet.completed(ids[2]);
    expect(agentsOf(fleet.place())).toHaveLength(2);
    expect(fleet.placement.avoidance.memory.size).toBe(0);
  });

  it('spends no retry on a probe while a sound agent is free', () => {
    const fleet = withExclusion();
    const [id] = fleet.failOn('good', 1);
    expect(fleet.place(30_000)).toEqual({ [id]: 'good' });
  });

  it('leaves the agent other types, and the work that no other can take', () => {
    const fleet = withExclusion();
    fleet.join('bad', { slots: 10, capabilities: ['gpu'] });
    fleet.runOn('good');
    const [, ...own] = fleet.submitAll([
      {},
      { type: 'other' },
      { requiredCapabilities: ['gpu'] },
      { options: { agent: 'bad' } },
    ]);
    expect(Object.keys(fleet.place())).toEqual(own);
  });

  it('leaves the agent one attempt at a task that the others keep failing', () => {
    const fleet = withExclusion();
    const id = fleet.submit();
    const tried = Array.from({ length: 4 }, () => [fleet.place()[id], fleet.failed(id)][0]);
    expect(tried).toEqual(['good', 'good', 'bad', 'good']);
  });
});

it('a pending task whose cleanup begins during a streak is assigned once', () => {
  const fleet = new FailingFleet({ bad: 2, good: 2 });
  const id = fleet.runOn('bad');
  allowCleanup(fleet, id);
  fleet.failed(id);
  fleet.emit({ type: 'task.due', id });
  beginCleanup(fleet, fleet.task(id), {});
  expect(fleet.place()).toEqual({ [id]: 'good' });
  expect(fleet.placement.size).toBe(0);
});

it('the leader remembers a bounded number of types', () => {
  const fleet = new FailingFleet({ bad: 1 });
  for (let i = 0; i < TYPES_MAX + 5; i += 1) fleet.failOn('bad', 1, { type: `t${i}`, maxRetries: 0 });
  expect(fleet.placement.avoidance.memory.size).toBe(TYPES_MAX);
});

it('in any history of failures, every task is placed in the end, and none is remembered', () => {
  const action = fc.tuple(
    fc.constantFrom('submit', 'submit', 'fail', 'fail', 'finish', 'cancel', 'clean', 'wait', 'sicken'),
    fc.nat(29),
  );
  let [waits, exclusions] = [0, 0];
  fc.assert(
    fc.property(fc.array(action, { minLength: 40, maxLength: 80 }), (actions) => {
      const fleet = new FailingFleet({ a: 3, b: 1, c: 1 }, { excludeAfterFailures: 2 });
      const { memory } = fleet.placement.avoidance;
      const having = (wanted) => fleet.state.tasks.uncompressed().filter(({ status }) => status === wanted);
      for (const [kind, n] of actions) {
        const held = [...fleet.member('aaabc'[n % 5]).held];
        const pending = having('pending');
        if (kind === 'submit')
          fleet.submitAll([{ priority: 1 + (n % 2), options: { group: `tenant:${n % 3}` } }, {}]);
        else if (kind === 'fail')
          for (const id of held) {
            if (n % 2 === 0) allowCleanup(fleet, id);
            fleet.failed(id);
          }
        else if (kind === 'finish')
          for (const id of [...fleet.member('abbcc'[n % 5]).held]) fleet.completed(id);
        else if (kind === 'cancel' && pending.length > 0) endCancelled(fleet, pending[n % pending.length]);
        else if (kind === 'clean') {
          const task = pending.find((each) => endsGracefully(each) && each.durable.cleanup === undefined);
          if (task !== undefined) beginCleanup(fleet, task, {});
        } else if (kind === 'sicken') fleet.health.set('abc'[n % 3], n % 2);
        fleet.place(kind === 'wait' ? n * 20_000 : 1);
        if (memory.lanes.next !== undefined) waits += 1;
        if (fleet.isExcluded('a')) exclusions += 1;
        for (const { id, held: tasks, profile } of fleet.state.members.values())
          if (tasks.size < profile.slots && memory.streaks.longOf(id, 'scan') === undefined)
            expect(having('pending')).toEqual([]);
      }
      while (having('assigned').length > 0) {
        for (const { spec } of having('assigned')) fleet.completed(spec.id);
        fleet.place();
      }
      expect([having('pending').length, fleet.placement.size, memory.lanes.size]).toEqual([0, 0, 0]);
    }),
    { numRuns: 60 },
  );
  expect(Math.min(waits, exclusions)).toBeGreaterThan(60);
});
