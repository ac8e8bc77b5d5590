/** Each path back to `pending` is bounded from format 3 on, and an attempt that was given up too early still counts. */
import { describe, expect, test } from 'vitest';
import {
  decideDeath,
  decideDrain,
  decideLeave,
  decideRemove,
} from '../../../src/domain/members/decide-members.ts';
import { decideRetry } from '../../../src/domain/tasks/decide-retry.ts';
import { interrupt, lose } from '../../../src/domain/tasks/decide-attempts.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import { HUNG_RETRY_WAIT_MS } from '../../../src/domain/placement/hung-retries.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { INTERRUPTIONS_MAX, REFUNDS_MAX } from '../../../src/domain/tasks/interruptions.ts';
import { violations } from '../../../src/domain/checks/invariants.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { Timers } from '../../../src/domain/fleet/timers.ts';
import { agent, Harness } from '../support/harness.ts';

function expectSound(fleet: Harness): void {
  expect(violations(fleet.state)).toEqual([]);
  expect(canonical(fleet.replayed())).toBe(canonical(fleet.state));
  expect(canonical(restore(snapshotOf(fleet.state, { lastHash: '' })).state)).toBe(canonical(fleet.state));
}

function die(fleet: Harness, id: string): void {
  fleet.wait(1);
  decideDeath(fleet, fleet.member(id), 'was silent');
  fleet.wait(1);
}

/** Gives the task to one new agent after the other, until it has ended or has had 60 attempts. */
function repeat(fleet: Harness, end: (fleet: Harness, id: TaskId, name: string) => unknown): TaskId {
  const id = fleet.submit({ maxRetries: 1 });
  for (let i = 0; i < 60 && fleet.task(id).status === 'pending'; i += 1) {
    fleet.join(`a${i}`, { slots: 2 });
    fleet.wait(1);
    fleet.assign(id, `a${i}`);
    end(fleet, id, `a${i}`);
  }
  expectSound(fleet);
  return id;
}

const bounded: Record<string, [(fleet: Harness, id: TaskId, name: string) => unknown, RegExp]> = {
  'returned by an agent that stays': [(fleet, id) => fleet.report(id, { kind: 'returned' }), /returned/],
  'taken back by the leader': [(fleet, id) => interrupt(fleet, fleet.task(id), 'no answer'), /no answer/],
  'lost with an agent that is removed': [(fleet, _, name) => decideRemove(fleet, agent(name)), /removed/],
  'lost beside other work': [
    (fleet, id) => lose(fleet, fleet.task(id), { reason: 'crashed', loss: 'beside' }),
    /crashed/,
  ],
  'lost before it started and returned, in turns': [
    (fleet, id, name) =>
      fleet.task(id).attempt % 2 === 0 ? die(fleet, name) : fleet.report(id, { kind: 'returned' }),
    /was silent/,
  ],
};

describe.each(Object.entries(bounded))('a task that is %s', (_, [end, cause]) => {
  test('fails with that cause', () => {
    const fleet = new Harness();
    const task = fleet.task(repeat(fleet, end));
    expect(task).toMatchObject({ status: 'failed', attempt: 1 + INTERRUPTIONS_MAX });
    expect(task.error?.message).toMatch(cause);
  });
});

test.each<[string, (fleet: Harness, id: TaskId, name: string) => unknown]>([
  ['leaves', (fleet, _, name) => decideLeave(fleet, fleet.member(name))],
  [
    'drains',
    (fleet, id, name) => {
      decideDrain(fleet, agent(name));
      fleet.report(id, { kind: 'returned' });
    },
  ],
])('a hand-back by an agent that %s never counts', (_, end) => {
  const fleet = new Harness();
  expect(fleet.task(repeat(fleet, end))).toMatchObject({ status: 'pending', interruptions: 0 });
});

test('only the first few false deaths are refunded, and a manual retry resets the count', () => {
  const fleet = new Harness();
  const id = fleet.submit({ maxRetries: 2 });
  for (let i = 0; fleet.task(id).status === 'pending' && i < 20; i += 1) {
    fleet.join(`a${i}`);
    fleet.assign(id, `a${i}`);
    fleet.started(id);
    if (i > 0) fleet.join(`a${i - 1}`);
    die(fleet, `a${i}`);
  }
  expect(fleet.task(id)).toMatchObject({ status: 'failed', attempt: 3 + REFUNDS_MAX });
  expect(fleet.task(id).error?.message).toMatch(/blocks the event loop/);
  decideRetry(fleet, id);
  expect(fleet.task(id)).toMatchObject({ interruptions: 0, falseDeaths: 0 });
  expectSound(fleet);
});

describe('a late result', () => {
  function lostTask(): { fleet: Harness; id: TaskId } {
    const fleet = new Harness();
    fleet.join('a');
    fleet.join('b');
    const id = fleet.running('a');
    die(fleet, 'a');
    return { fleet, id };
  }

  test('of an agent that was declared dead is recorded, and so is its repeat', () => {
    const { fleet, id } = lostTask();
    expect(fleet.completed(id, 42)).toBe('recorded');
    expect(fleet.task(id)).toMatchObject({ status: 'completed', result: 42, attempt: 1, failures: 0 });
    expectSound(fleet);
    expect(fleet.join('a').lingering.size).toBe(0);
    expect(fleet.completed(id, 42)).toBe('recorded');
  });

  test('is recorded after its agent has joined again', () => {
    const { fleet, id } = lostTask();
    fleet.join('a');
    expect(fleet.task(id)).toMatchObject({ status: 'running', attempt: 1, failures: 0 });
    expectSound(fleet);
    fleet.completed(id);
    expect(fleet.task(id).status).toBe('completed');
  });

  test('of an assignment that was taken back is recorded, and its handler is not stopped', () => {
    const fleet = new Harness();
    fleet.join('a');
    const id = fleet.submit();
    fleet.assign(id, 'a');
    fleet.wait(1);
    interrupt(fleet, fleet.task(id), 'no answer');
    expect([fleet.started(id), fleet.completed(id)]).toEqual(['recorded', 'recorded']);
    expect(fleet.task(id).status).toBe('completed');
    expectSound(fleet);
  });

  test('is refused once a later attempt was assigned', () => {
    const { fleet, id } = lostTask();
    fleet.assign(id, 'b');
    die(fleet, 'b');
    expect(fleet.report(id, { kind: 'completed', result: 1 }, 1)).toBe('stale');
    expect(fleet.task(id).status).toBe('pending');
  });

  test('is refused if its handler was told to stop, because it may be partial', () => {
    const fleet = new Harness();
    fleet.join('a');
    const id = fleet.submit();
    fleet.assign(id, 'a');
    die(fleet, 'a');
    expect(fleet.join('a').lingering.size).toBe(1);
    expect([fleet.completed(id), fleet.completed(id)]).toEqual(['stale', 'stale']);
    expect(fleet.task(id).status).toBe('pending');
  });
});

test('a retry after a timeout waits for busy slots, and fails once they all hang', () => {
  const fleet = new Harness();
  fleet.join('a', { slots: 2 });
  const id = fleet.running('a', { runTimeoutMs: 10 });
  const other = fleet.running('a', { runTimeoutMs: 3 * HUNG_RETRY_WAIT_MS, maxRetries: 0 });
  const timers = new Timers(fleet.state, fleet.settings);
  const { emit } = fleet;
  fleet.emit = (event) => {
    emit(event);
    timers.observe(event);
  };
  const pass = (ms: number): void => {
    fleet.wait(ms);
    for (let due = timers.takeDue(fleet.at); due !== null; due = timers.takeDue(fleet.at))
      decideTimer(fleet, due);
  };
  for (const ms of [10, 1_000, HUNG_RETRY_WAIT_MS, HUNG_RETRY_WAIT_MS]) pass(ms);
  expect([fleet.task(id).status, fleet.task(other).status]).toEqual(['pending', 'running']);
  for (const ms of [HUNG_RETRY_WAIT_MS, HUNG_RETRY_WAIT_MS]) pass(ms);
  expect(fleet.task(id)).toMatchObject({ status: 'failed', error: { code: 'TIMED_OUT' } });
  expectSound(fleet);
});

describe('a retry whose only slot hangs, beside an idle agent', () => {
  const second = [{ type: 'scan', version: 2 }];
  const only =
    (own, other) =>
    ({ id }) =>
      id === 'a' ? own : other;
  const large = JSON.stringify('x'.repeat(50_000));

  test.each([
    ['that could take it', 'pending', {}, {}],
    ['of an older version', 'failed', { options: { minVersion: 2 } }, { versionsOf: only(second, []) }],
    [
      'that has not been heard',
      'pending',
      { options: { minVersion: 2 } },
      { versionsOf: only(second, null) },
    ],
    [
      'that lacks a feature',
      'failed',
      { options: { values: 'exact' } },
      { featuresOf: only(['exactValues'], []) },
    ],
    ['that cannot receive it', 'failed', { payload: large }, { maxPayloadOf: only(Infinity, 10_000) }],
    [
      'that is retired',
      'failed',
      { options: { minVersion: 2 } },
      { versionsOf: () => second },
      { retired: true },
    ],
  ])('%s is %s', (_, status, task, announcements, profile = {}) => {
    const fleet = Object.assign(new Harness(), announcements);
    fleet.join('a', { slots: 1 });
    fleet.join('idle', profile);
    const id = fleet.running('a', { type: 'scan', runTimeoutMs: 10, ...task });
    for (const ms of [10, 1_000, HUNG_RETRY_WAIT_MS]) {
      const timers = new Timers(fleet.state, fleet.settings);
      fleet.wait(ms);
      for (let due = timers.takeDue(fleet.at); due !== null; due = timers.takeDue(fleet.at))
        decideTimer(fleet, due);
    }
    expect(fleet.task(id).status).toBe(status);
  });
});

test('attemptToken is the sequence of the assignment', () => {
  const fleet = new Harness();
  fleet.join('a');
  fleet.wait(1);
  const id = fleet.running('a');
  expectSound(fleet);
  const first = fleet.state.sequence;
  const sequences = [1, 2].map(() => {
    fleet.wait(1);
    fleet.report(id, { kind: 'returned' });
    fleet.assign(id, 'a');
    return fleet.state.sequence;
  });
  const { fencingToken } = fleet.state;
  expect(fleet.task(id).attempts.map((each) => [each.fencingToken, each.attemptToken])).toEqual(
    [first, ...sequences].map((token) => [fencingToken, token]),
  );
  expectSound(fleet);
});
