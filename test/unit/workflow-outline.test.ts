/** Steps and groups of children, as the command, MCP and the console show them. */
import { expect, test } from 'vitest';
import { childGroupsOf, notableOf, stepsOf } from '../../src/domain/workflows/workflow-outline.ts';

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
