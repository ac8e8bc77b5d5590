/** Deployments are found from assignments, and the metrics by step stay bounded. */
import { expect, test } from 'vitest';
import { StepMetrics } from '../../../src/http/metrics/step-metrics.ts';
import { deploymentLine, Deployments } from '../../../src/runtime/reads/past/deployments.ts';

/** A task's id is its type here. */
const tasks = { head: (type) => ({ spec: { type } }) };

/** `versions`: of the processes, in the order in which they joined. `assigned`: the process that each entry gives a task. */
function marksOf(versions: number[], assigned: number[], isBackwards: boolean): string[] {
  const members = new Map(versions.map((_, agent) => [agent, { incarnation: agent, joinedAt: agent }]));
  const deployments = new Deployments();
  const entries = [...assigned.entries()];
  for (const [sequence, agent] of isBackwards ? entries.reverse() : entries)
    deployments.add({ id: 'order', agent, version: versions[agent] }, 0, {
      tasks,
      members,
      sequence,
      at: sequence,
    });
  return deployments
    .all()
    .map(deploymentLine)
    .map((line) => `${line.sequence}: ${line.text}`);
}

const many = Array.from({ length: 1_000 }, (_, i) => i);

test.each([
  ['a restart is none', [3, 3], [0, 1], []],
  ['a rolling deployment is one', [1, 1, 2, 2], [0, 3, 1, 2, 0, 3], ['1: order v2 deployed']],
  ['a rollback is another', [1, 2, 1], [0, 1, 1, 2], ['1: order v2 deployed', '3: order back on v1']],
  ['a large fleet has one', many.map((i) => (i < 500 ? 1 : 2)), many, ['500: order v2 deployed']],
])('%s, in whichever order the ledger is read', (_, versions, assigned, marks) => {
  expect(marksOf(versions, assigned, false)).toEqual(marks);
  expect(marksOf(versions, assigned, true)).toEqual(marks);
});

test('a process counts with its highest version, also when it runs a task on an older handler', () => {
  const members = new Map([0, 1, 2].map((agent) => [agent, { incarnation: agent, joinedAt: agent }]));
  const deployments = new Deployments();
  // The second event is of a leader that did not know the higher handler.
  const events = [{ agent: 0 }, { agent: 1 }, { agent: 1, version: 2 }, { agent: 2, agentVersion: 2 }];
  for (const [sequence, event] of events.entries())
    deployments.add({ id: 'order', ...event }, 0, { tasks, members, sequence, at: sequence });
  expect(deployments.all()).toMatchObject([{ sequence: 2, version: 2, previousVersion: 1 }]);
});

test('steps beyond 40 of a type, or 200 in all, share the series other', () => {
  const series = new Set<string>();
  const record = (_, { type, step }) => series.add(`${type}/${step}`);
  const metrics = new StepMetrics({ add: record, observe: record }, () => ({ tasks }));
  const values = many.map((i) => ({ name: String.fromCodePoint(0x4e00 + i), kind: 'step', tookMs: 1 }));
  for (const id of 'abcdefg') metrics.count({ type: 'task.saved', id, values });
  expect([...series].filter((each) => each.endsWith('other')).join()).toBe(
    'other/other,a/other,b/other,c/other,d/other,e/other',
  );
  expect(series.size).toBe(206);
});

test('only the error of a try counts as a retry, whatever its name or its other fields say', () => {
  const retried = [];
  const add = (_, { step }, count = 1) => count > 0 && retried.push(step);
  const values = [
    ['"a", b and c', '{"use":1, "error" : ""}'],
    ['"error":', '{"use":1}'],
    ['nested', '{"use":{"error":"no"}}'],
  ].map(([name, value]) => ({ name, kind: 'try', value }));
  new StepMetrics({ add }, () => ({ tasks })).count({ type: 'task.saved', id: 'order', values });
  expect(retried).toEqual(['"a", b and c']);
});
