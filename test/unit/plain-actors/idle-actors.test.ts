/** The leader's decision to end an idle actor, when a call comes in the same entry. */
import { expect, test } from 'vitest';
import { named, waitingTask } from '../support/waiting-harness.ts';

function suspended(changes: object) {
  const { fleet, id } = waitingTask(named('a'));
  expect(fleet.suspend(id, changes, { idleMs: 1_000 })).toBe('recorded');
  return { fleet, id };
}

test('a call that is stored keeps the actor, even before it has woken it', () => {
  const { fleet, id } = suspended({ isActor: true });
  fleet.wait(2_000);
  fleet.sendOrStart('a', 'in time');
  fleet.pass(0);
  expect([fleet.statusOf(id), fleet.mailOf(id).length]).toEqual(['pending', 1]);
});

test('a call after the end starts the next actor', () => {
  const { fleet, id } = suspended({ isActor: true });
  fleet.pass(1_000);
  expect(fleet.sendOrStart('a', 'late')).toMatchObject({ value: [{ number: 1, isStarted: true }] });
  expect(fleet.statusOf(id)).toBe('completed');
});

test('idleMs does not end a task that is no actor', () => {
  const { fleet, id } = suspended({});
  fleet.pass(2_000);
  expect(fleet.statusOf(id)).toBe('suspended');
});
