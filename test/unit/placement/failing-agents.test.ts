/** The rules by which placement keeps tasks from agents that fail them. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decideDeath, decideDrain, decideLeave } from '../../../src/domain/members/decide-members.ts';
import { TYPES_MAX } from '../../../src/domain/placement/choice/failing/streaks.ts';
import { beginCleanup } from '../../../src/domain/tasks/cleanup.ts';
import { cleanupTermsOf } from '../../../src/domain/tasks/cleanup-terms.ts';
import { endCancelled } from '../../../src/domain/tasks/end-task.ts';
import { Probation } from '../../../src/domain/placement/choice/failing/probation.ts';
import { FailingFleet } from '../support/failing-fleet.ts';

const agentsOf = (placed) => Object.values(placed);

function allowCleanup(fleet, id) {
  fleet.emit({ type: 'task.saved', id, attempt: fleet.task(id).attempt, cleanupMs: 1_000 });
}

/** `bad` has failed five tasks that have two retries, and `good` is full. */
function withStreak(given = {}, settings = {}) {
  const fleet = new FailingFleet({ bad: 10, good: 1 }, settings);
  const busy = fleet.runOn('good');
  return { fleet, busy, ids: fleet.failOn('bad', 5, { maxRetries: 2, ...given }) };
}

/** `bad` is excluded, and no task is open. */
function withExclusion(settings = {}) {
  const fleet = new FailingFleet({ bad: 10, good: 1 }, settings);
  fleet.finishOn('good', fleet.failOn('bad', 5));
  fleet.finishOn('good', fleet.failOn('bad', 1));
  return fleet;
}

let processes = 0;
function restart(fleet, id) {
  const { profile } = fleet.member(id);
  decideDeath(fleet, fleet.member(id), 'was restarted');
  fleet.join(id, { slots: profile.slots }, `${id}-again-${(processes += 1)}`);
}

/** The agent dies while the task runs there, and starts again. */
function loseOn(fleet, agent, id) {
  fleet.started(id);
  restart(fleet, agent);
}

it('an agent that fails every task without retries is listed, beside one that runs them', () => {
  const fleet = new FailingFleet({ bad: 10, good: 1 });
  fleet.failOn('bad', 5, { maxRetries: 0 });
  expect(fleet.placement.avoidance.failingAgents()).toEqual([]);
  fleet.runOn('good');
  expect(fleet.placement.avoidance.failingAgents()).toMatchObject([{ agent: 'bad', isExcluded: false }]);
});

describe('a retry', () => {
  it.each([
    ['an error', 'bad', (fleet, id) => fleet.failed(id)],
    ['one loss', 'bad', (fleet, id) => fleet.started(id)],
    ['two losses', 'good', (fleet, id) => (loseOn(fleet, 'bad', id), fleet.place(), fleet.started(id))],
  ])('after %s and a restart goes to the %s agent', (_, agent, end) => {
    const fleet = new FailingFleet({ bad: 10, good: 2 });
    fleet.runOn('good');
    const id = fleet.runOn('bad');
    end(fleet, id);
    restart(fleet, 'bad');
    expect(fleet.place()).toEqual({ [id]: agent });
  });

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

describe('a last retry', () => {
  /** `bad` has failed the task three times, and `good` runs one of `busyWith`. */
  function withLastRetry({ settings = {}, busyWith = 'other', ...given } = {}) {
    const fleet = new FailingFleet({ bad: 2, good: 1 }, settings);
    const busy = fleet.runOn('good', { type: busyWith });
    const [id] = fleet.failOn('bad', 1, given);
    for (let i = 0; i < 2; i += 1) fleet.failed(fleet.rerunOn('bad', id));
    return { fleet, busy, id };
  }

  function succeedOnBad(fleet) {
    const id = fleet.submit();
    expect(fleet.place(0)).toEqual({ [id]: 'bad' });
    fleet.completed(id);
  }

  it('waits for an agent that is busy with another type, and blocks no other task', () => {
    const { fleet, busy, id } = withLastRetry();
    const fresh = fleet.submit({ type: 'other' });
    expect(fleet.place()).toEqual({ [fresh]: 'bad' });
    fleet.completed(fresh);
    expect(fleet.place()).toEqual({});
    fleet.completed(busy);
    expect(fleet.place()).toEqual({ [id]: 'good' });
    fleet.completed(id);
    expect(fleet.placement.avoidance.memory.lanes.size).toBe(0);
  });

  it.each([
    ['with lastRetryWaits: false', { settings: { lastRetryWaits: false } }],
    ['if it is not the last', { maxRetries: 4 }],
    ['if it names its agent', { options: { agent: 'bad' } }],
  ])('does not wait %s', (_, given) => {
    const { fleet, id } = withLastRetry(given);
    expect(fleet.place()).toEqual({ [id]: 'bad' });
  });

  it('does not wait for an agent that has failed it too', () => {
    const fleet = new FailingFleet({ a: 1, b: 1 });
    const [id] = fleet.failOn('b', 1);
    for (let i = 0; i < 2; i += 1) fleet.failed(fleet.rerunOn('a', id));
    fleet.runOn('b');
    expect(fleet.place()).toEqual({ [id]: 'a' });
  });

  it.each([
    ['the other agent drains', (fleet) => decideDrain(fleet, 'good')],
    ['its agent succeeds with its type', (fleet) => succeedOnBad(fleet)],
    ['ten minutes have passed', (fleet) => fleet.wait(1)],
  ])('stops waiting when %s', (_, act) => {
    const { fleet, id } = withLastRetry();
    fleet.place(0);
    expect([fleet.placement.roomAt - fleet.at, fleet.place(599_999)]).toEqual([600_000, {}]);
    act(fleet);
    expect(fleet.place(0)).toEqual({ [id]: 'bad' });
  });

  it('goes on waiting when its agent restarts', () => {
    const { fleet } = withLastRetry();
    restart(fleet, 'bad');
    expect(fleet.place()).toEqual({});
  });

  it('is not released by a success that began before its last failure', () => {
    const fleet = new FailingFleet({ bad: 2, good: 1 });
    fleet.runOn('good');
    const earlier = fleet.submit();
    fleet.place();
    fleet.wait(1);
    const [id] = fleet.failOn('bad', 1);
    for (let i = 0; i < 2; i += 1) fleet.failed(fleet.rerunOn('bad', id));
    expect(fleet.place()).toEqual({});
    fleet.completed(earlier);
    expect(fleet.place()).toEqual({});
  });

  it('does not wait for an agent whose slots are held by daemons', () => {
    const fleet = new FailingFleet({ bad: 2, good: 1 });
    fleet.runOn('good', { options: { daemon: true } });
    const [id] = fleet.failOn('bad', 1);
    for (let i = 0; i < 2; i += 1) fleet.failed(fleet.rerunOn('bad', id));
    expect(fleet.place()).toEqual({ [id]: 'bad' });
  });

  it('is no probe of a streak', () => {
    const { fleet } = withLastRetry();
    expect(fleet.place()).toEqual({});
    fleet.failOn('bad', 5, { maxRetries: 0 });
    expect([fleet.place(), fleet.place(60_000)]).toEqual([{}, {}]);
  });

  it('is kept only from the agents that have failed this task', () => {
    const { fleet, id } = withLastRetry();
    fleet.join('odd');
    const [other] = fleet.failOn('odd', 1);
    for (let i = 0; i < 2; i += 1) fleet.failed(fleet.rerunOn('odd', other));
    const busy = fleet.runOn('odd', { type: 'other' });
    expect(fleet.place()).toEqual({ [other]: 'bad' });
    fleet.completed(busy);
    expect(fleet.place()).toEqual({ [id]: 'odd' });
  });

  it('that must run alone reserves a busy agent, rather than return to the idle one that lost it', () => {
    const fleet = new FailingFleet({ bad: 2, good: 2 });
    fleet.runOn('good');
    const [id, neighbour] = fleet.submitAll([{ maxRetries: 0 }, { options: { agent: 'bad' } }]);
    for (let i = 0; i < 2; i += 1) {
      for (const each of [id, neighbour]) fleet.started((fleet.assign(each, 'bad'), each));
      restart(fleet, 'bad');
    }
    endCancelled(fleet, fleet.task(neighbour));
    expect([fleet.place(), fleet.place(), fleet.task(id).status]).toEqual([{ [id]: 'good' }, {}, 'assigned']);
  });
});

describe('after a streak', () => {
  it('a first retry that has two more does not wait, but the next one does', () => {
    const { fleet, ids } = withStreak({ maxRetries: 3 });
    expect(agentsOf(fleet.place())).toHaveLength(5);
    for (const id of ids) fleet.failed(id);
    expect(fleet.place()).toEqual({});
  });

  it.each([
    [600_000, 5],
    [600_001, 0],
  ])('under a rate limit over %d ms, %d of those first retries start', (perMs, count) => {
    const { fleet } = withStreak({ maxRetries: 3 });
    fleet.emit({ type: 'limit.set', id: 'type:scan', running: null, rate: { starts: 100, perMs } });
    expect(agentsOf(fleet.place())).toHaveLength(count);
  });

  it('each such retry that fails takes the place of one probe', () => {
    const { fleet, ids } = withStreak({ maxRetries: 3 }, { lastRetryWaits: false });
    fleet.place();
    for (const id of ids) fleet.failed(id);
    fleet.place();
    const probes = Array.from({ length: 12 }, () => {
      const placed = Object.keys(fleet.place(30_000));
      for (const id of placed) fleet.failed(id);
      return placed.length;
    });
    expect(probes).toEqual([1, 0, 1, 0, 1, 0, 1, 0, 1, 0, 1, 1]);
  });

  it('a task that was only lost does not wait', () => {
    const fleet = new FailingFleet({ bad: 10, good: 1 });
    fleet.runOn('good');
    const id = fleet.runOn('bad', { maxRetries: 1 });
    loseOn(fleet, 'bad', id);
    fleet.failOn('bad', 5, { maxRetries: 0 });
    expect(fleet.place()).toEqual({ [id]: 'bad' });
  });

  it('retries wait for the sound agent, block no other task, and keep their order', () => {
    const { fleet, busy, ids } = withStreak();
    const fresh = fleet.submit();
    expect(fleet.place()).toEqual({ [fresh]: 'bad' });
    endCancelled(fleet, fleet.task(ids[0]));
    fleet.completed(busy);
    expect(fleet.place()).toEqual({ [ids[1]]: 'good' });
    expect([...fleet.placement.queueHeads()]).toEqual([]);
  });

  it('the least-tried retry is a probe, and its success ends the wait', () => {
    const { fleet, ids } = withStreak({ maxRetries: 4 });
    for (const id of [...ids, ids[0]]) fleet.failed(fleet.rerunOn('bad', id));
    fleet.place(0);
    expect(fleet.place(4_999)).toEqual({});
    expect(fleet.placement.roomAt).toBe(fleet.at + 1);
    expect(fleet.place(1)).toEqual({ [ids[1]]: 'bad' });
    fleet.failed(ids[1]);
    expect(fleet.place(59_999)).toEqual({});
    expect(fleet.place(1)).toEqual({ [ids[2]]: 'bad' });
    fleet.completed(ids[2]);
    expect(agentsOf(fleet.place())).toHaveLength(4);
  });

  it.each([
    ['ten minutes', {}, 600_000],
    ['half of its time to expiry', { options: { expiresMs: 100_000 } }, 50_000],
  ])('a task waits for %s in all', (_, given, ms) => {
    const { fleet, ids } = withStreak({ maxRetries: 4, ...given });
    for (const id of ids) fleet.failed(fleet.rerunOn('bad', id));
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
    fleet.failOn('bad', 5, { maxRetries: 2 });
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
    for (const agent of ['a', 'b']) fleet.failOn(agent, 5, { maxRetries: 2 });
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
    const fleet = new FailingFleet({ bad: 10, good: 1 }, { lastRetryWaits: false });
    fleet.runOn('good');
    const ids = fleet.failOn('bad', 4, { maxRetries: 2 });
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
    fleet.wait(1_000);
    fleet.failOn('bad', 1);
    expect(fleet.isExcluded('bad')).toBe(true);
    expect(fleet.placement.avoidance.failingAgents()).toMatchObject([{ excludedAt: fleet.at }]);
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

  it.each([
    ['drains', (fleet) => decideDrain(fleet, 'good')],
    ['leaves', (fleet) => decideLeave(fleet, fleet.member('good'))],
    ['dies', (fleet) => decideDeath(fleet, fleet.member('good'), 'fell silent')],
  ])('holds retries for ten minutes after the sound agent %s, but no first attempt', (_, go) => {
    const fleet = withExclusion();
    go(fleet);
    const ids = fleet.submitAll(Array(5).fill({ maxRetries: 3 }));
    expect(agentsOf(fleet.place(0))).toEqual(Array(5).fill('bad'));
    for (const id of ids) fleet.failed(id);
    // One of those attempts was the probe that the departure brought forward.
    expect(fleet.place(59_999)).toEqual({});
    // The end of a drain does not start the time again.
    decideLeave(fleet, fleet.member('good'));
    expect(fleet.place(540_000)).toEqual({ [ids[0]]: 'bad' });
    expect(fleet.placement.roomAt).toBe(fleet.at + 1);
    expect(agentsOf(fleet.place(1))).toHaveLength(4);
  });

  it('delays no new task on an agent that is repaired while the sound one is away, and ends with its success', () => {
    const fleet = withExclusion();
    decideLeave(fleet, fleet.member('good'));
    const retry = fleet.submit();
    fleet.place(0);
    fleet.failed(retry);
    expect(fleet.place(10_000)).toEqual({});
    const fresh = fleet.submit();
    expect(fleet.place(0)).toEqual({ [fresh]: 'bad' });
    fleet.completed(fresh);
    expect(fleet.place(0)).toEqual({ [retry]: 'bad' });
  });

  it('has no early probe when one of two sound agents leaves', () => {
    const fleet = withExclusion();
    fleet.join('spare');
    fleet.runOn('good');
    decideLeave(fleet, fleet.member('spare'));
    fleet.submit();
    expect(fleet.place()).toEqual({});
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

describe('a probation', () => {
  const agent = { id: 'bad', incarnation: 'first' };
  const error = { firstTrialMs: 600_000 };
  function afterFailures(count, failure = {}) {
    const probation = new Probation();
    for (let i = 0; i < count; i += 1) probation.failed(agent, 'watch', 0, { ...error, ...failure });
    return probation;
  }

  it('takes two failures in a row, of one kind of work', () => {
    const interrupted = afterFailures(1);
    interrupted.succeeded('bad', 'watch');
    interrupted.failed(agent, 'watch', 0, error);
    const all = [afterFailures(1), interrupted, afterFailures(2)];
    expect(all.map((each) => each.isChosenLast(agent, 'watch', 0))).toEqual([false, false, true]);
    expect(afterFailures(2).isChosenLast(agent, 'other', 0)).toBe(false);
  });

  it('has one trial after ten minutes, and each failed trial quadruples that, up to eight hours', () => {
    const probation = afterFailures(5);
    let at = 0;
    for (const minutes of [10, 40, 160, 480, 480]) {
      at += minutes * 60_000;
      const isLast = (time) => probation.isChosenLast(agent, 'watch', time);
      expect([isLast(at - 1), isLast(at)]).toEqual([true, false]);
      probation.assigned(agent, 'watch', at);
      expect(isLast(at)).toBe(true);
      probation.failed(agent, 'watch', at, error);
    }
  });

  it.each([false, true])('outlasts a restart only after a loss: %s', (isLoss) => {
    const restarted = { ...agent, incarnation: 'second' };
    expect(afterFailures(2, { isLoss }).isChosenLast(restarted, 'watch', 0)).toBe(isLoss);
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

it.each([false, true])(
  'in any history of failures, every task is placed in the end, and none is remembered; lastRetryWaits: %s',
  async (lastRetryWaits) => {
    const action = fc.tuple(
      fc.constantFrom('submit', 'submit', 'fail', 'fail', 'finish', 'cancel', 'clean', 'wait', 'sicken'),
      fc.nat(29),
    );
    let [waits, exclusions] = [0, 0];
    await fc.assert(
      fc.property(fc.array(action, { minLength: 40, maxLength: 80 }), (actions) => {
        const fleet = new FailingFleet({ a: 3, b: 1, c: 1 }, { excludeAfterFailures: 2, lastRetryWaits });
        const { memory } = fleet.placement.avoidance;
        const isWithheld = (id, task) =>
          [...fleet.placement.withheldSlots()].some((each) => each.agent === id && each.task === task);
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
            const task = pending.find(
              (each) => each.durable?.cleanupMs !== undefined && !each.durable.cleanup,
            );
            if (task !== undefined) beginCleanup(fleet, task, cleanupTermsOf(fleet.state, task));
          } else if (kind === 'sicken') fleet.health.set('abc'[n % 3], n % 2);
          fleet.place(kind === 'wait' ? n * 20_000 : 1);
          if (memory.lanes.next !== undefined) waits += 1;
          if (fleet.isExcluded('a')) exclusions += 1;
          for (const { id, held: tasks, profile } of fleet.state.members.values())
            if (tasks.size < profile.slots && memory.streaks.longOf(id, 'scan') === undefined)
              expect(having('pending').filter(({ spec }) => !isWithheld(id, spec.id))).toEqual([]);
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
  },
);
