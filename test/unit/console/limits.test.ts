import { expect, it } from 'vitest';
import type { Limit, Status, Task } from '../../../src/console/api/shapes.ts';
import { healthText } from '../../../src/console/parts/health-text.ts';
import { capacityTextOf } from '../../../src/console/views/schedules/limit-text.ts';
import { heldText } from '../../../src/console/views/tasks/standing.ts';

const pausesOf = (...names: string[]): Status['pauses'] =>
  names.map((name) => ({ name, since: 0, by: null, reason: null }));
const taskOf = (group?: string): Task =>
  ({ task_type: 'scan', required_capabilities: ['gpu'], group }) as unknown as Task;
const idle = { active: 0, started: 0, waiting: 0, is_full: false, room_at: null };
const limitOf = (name: string, fields: Partial<Limit>): Limit => ({
  name,
  running: null,
  starts: null,
  per_ms: null,
  since: 0,
  by: null,
  reason: null,
  held: 0,
  groups: null,
  ...idle,
  ...fields,
});

it.each([
  ['healthy', [], 'healthy'],
  ['healthy', ['type:scan'], 'healthy, partly paused'],
  ['healthy', ['type:scan', '*'], 'paused'],
  ['degraded', ['*'], 'degraded and paused'],
] as const)('calls a %s fleet with the pauses %j "%s"', (health, names, text) => {
  expect(healthText({ health, pauses: pausesOf(...names) })).toBe(text);
});

it('blames a pause or limit only for the tasks in its scope', () => {
  const top = [{ ...idle, name: 'tenant:acme', is_full: true }];
  const limits = [limitOf('tenant:*', { is_full: true, groups: { total: 2, full: 1, top } })];
  const facts = { pauses: pausesOf('tenant:late'), limits, now: 0 };
  expect(heldText(taskOf('tenant:acme'), facts)).toBe('tenant:acme is at its limit; room when a task ends');
  expect(heldText(taskOf('tenant:late'), facts)).toBe('tenant:late is paused');
  expect(heldText(taskOf('tenant:other'), facts)).toBeNull();
  expect(heldText(taskOf(), facts)).toBeNull();
});

it('names the limit that holds a task longest', () => {
  const limits = [
    limitOf('type:scan', { is_full: true, room_at: 20_000 }),
    limitOf('capability:gpu', { is_full: true, room_at: 50_000 }),
  ];
  expect(heldText(taskOf(), { pauses: [], limits, now: 10_000 })).toBe(
    'capability:gpu is at its limit; room in 40 s',
  );
});

it.each([
  [{ running: 16, active: 9 }, 'room for 7'],
  [{ running: 16, active: 9, starts: 5, started: 3 }, 'room for 2'],
  [{ running: 2, active: 3, waiting: 14 }, '14 waiting; room when a task ends'],
  [{ starts: 5, started: 5, room_at: 500 }, 'has room'],
])('describes the room of %j', (fields, text) => {
  const limit = limitOf('*', fields);
  expect(capacityTextOf(limit, limit, 1_000)).toBe(text);
});
