/** Steps and groups of children, as the command, MCP and the console show them. */
import { expect, test } from 'vitest';
import {
  childGroupsOf,
  childLabel,
  notableOf,
  stepsOf,
} from '../../../src/domain/workflows/workflow-outline.ts';

const suspended = { status: 'suspended', endedAt: null };
const saved = (
  name: string,
  kind: string | null,
  at: number,
  tookMs: number | null,
  value: unknown = null,
) => ({
  name,
  kind,
  at,
  tookMs,
  value,
});

test('a wait that was saved together with the next step ends when that step began', () => {
  const values = [
    saved('may', 'ask', 900, 100, { status: 'approved' }),
    saved('may (part 1)', 'part', 900, null),
    saved('work', 'step', 900, 500, 7),
  ];
  expect(stepsOf(values, suspended, 1_000)).toEqual([
    {
      name: 'may',
      kind: 'ask',
      isWait: true,
      state: 'done',
      startedAt: 300,
      tookMs: 100,
      summary: 'approved',
    },
    { name: 'work', kind: 'step', isWait: false, state: 'done', startedAt: 400, tookMs: 500, summary: '7' },
  ]);
});

test.each([
  [suspended, 400, 'waiting', 300],
  [suspended, 5_000, 'done', 1_000],
  [{ status: 'cancelled', endedAt: 600 }, 5_000, 'unfinished', 500],
])('a sleep of a task that is %o, at %d, is %s', (owner, now, state, tookMs) => {
  const sleep = saved('nap', 'sleep', 101, 1_000, { until: 1_100 });
  expect(stepsOf([sleep], owner, now)).toMatchObject([{ state, startedAt: 100, tookMs }]);
});

test('a call is read from its preview, and counts the children that are no longer listed', () => {
  const preview = { text: '{"since":10.5,"count":500,"submitted":500,"outcomes":[{"result":{"count":1' };
  const call = { ...saved('scan', 'call', 90, 50), preview };
  expect(stepsOf([call], suspended, 100)).toMatchObject([{ startedAt: 10.5, summary: '500 tasks' }]);
  const children = [
    { key: 'scan[10]', status: 'failed' },
    { key: 'own', status: 'running' },
    { key: 'scan[9]', status: 'completed' },
  ];
  expect(childGroupsOf(children, [call])).toMatchObject([
    { name: 'scan', members: [{ key: 'scan[9]' }, { key: 'scan[10]' }], unlisted: 498 },
    { name: 'own', unlisted: 0 },
  ]);
  expect(notableOf(children, 2)).toEqual(children.slice(0, 2));
});

test("a step that runs or has failed is listed without a record, and an instance's state is not", () => {
  const values = [saved('load', 'step', 300, 100, 41), saved('machine', 'machine', 300, null)];
  const runningSteps = { names: ['load', 'transfer'], since: [200, 350] };
  expect(stepsOf(values, { status: 'running', endedAt: null, runningSteps }, 1_000)).toMatchObject([
    { name: 'load', state: 'done' },
    { name: 'transfer', state: 'running', tookMs: 650 },
  ]);
  const attempts = [{ assignedAt: 100, endedAt: 500, error: { message: 'no' }, blame: { step: 'transfer' } }];
  expect(stepsOf(values, { status: 'failed', endedAt: 500, attempts }, 1_000)).toMatchObject([
    { name: 'load' },
    { name: 'transfer', state: 'failed', startedAt: 300, tookMs: 200, summary: 'no' },
  ]);
});

test.each([
  ['0.(machine).shipping#10.1', 'shipping'],
  ['0.order.open.urgent#2.1', 'open.urgent'],
  ['0.(machine)#1.1', 'book'],
  ['x:3.1#3.1', 'book'],
  ['card#3.1', 'card'],
  ['scan[3]', 'scan[3]'],
])('the child with the key %s is called %s', (key, label) => {
  expect(childLabel({ key, type: 'book' })).toBe(label);
});

test("a failed step's tries include those of the task's retries, but none from before a repair", () => {
  const record = { ...saved('charge', 'try', 300, null), startedAt: 200, endedAt: null, tries: 2 };
  const attempts = [100, 400, 500, 600].map((endedAt) => ({
    assignedAt: endedAt - 10,
    endedAt,
    error: { message: '503' },
    blame: { step: 'charge' },
  }));
  expect(stepsOf([record], { status: 'failed', endedAt: 600, attempts }, 700)).toMatchObject([
    { state: 'failed', summary: '5 tries: 503' },
  ]);
});
