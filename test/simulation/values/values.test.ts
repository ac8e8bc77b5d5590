/** Values arrive unchanged or are refused at their source: docs/reference/values.md, through the SDK. */
import { runInThisContext } from 'node:vm';
import { expect, test } from 'vitest';
import { ConclaveError, DoNotRetry, type Fleet, type TaskInput } from '../../../src/index.ts';
import type { Log } from '../../../src/runtime/messaging/log.ts';
import { simulateFleet, type Simulation } from '../../../src/simulation/index.ts';
import { refusalIn, valueRows } from '../../support/value-rows.ts';

const rows = valueRows('From a program').map(
  ([given, arrives]) => [given, arrives, (): unknown => runInThisContext(`(${given})`)] as const,
);
const sound = rows.filter(([, arrives]) => refusalIn(arrives) === null);
const refused = rows.filter(([given, arrives]) => refusalIn(arrives) !== null && given !== 'undefined');

/** A fleet of one, whose handler `give` returns what `made` makes, and counts how often it ran. */
async function stage(made: () => unknown = () => null): Promise<{
  simulation: Simulation;
  fleet: Fleet;
  got: unknown[];
  judged: unknown[];
  runs: () => number;
}> {
  const simulation = simulateFleet({ seed: 1 });
  const got: unknown[] = [];
  const judged: unknown[] = [];
  let runs = 0;
  const give = (): unknown => {
    runs += 1;
    return made();
  };
  const echo = ({ payload }: { readonly payload: unknown }): unknown => {
    got.push(payload);
    return payload;
  };
  await simulation.joinFleet({
    id: 'ada',
    tasks: { echo, give },
    vote: ({ data }) => {
      judged.push(data);
      return 'approve';
    },
  });
  return { simulation, fleet: await simulation.connectFleet(), got, judged, runs: () => runs };
}

test('values arrive unchanged at the handler, at the voters and back at the client', async () => {
  const { fleet, got, judged } = await stage();
  for (const [given, arrives, value] of sound) {
    const expected: unknown = JSON.parse(arrives);
    const task = await fleet.submit({ type: 'echo', payload: value() });
    expect(await task.result(), given).toStrictEqual(expected);
    expect(got.pop(), given).toStrictEqual(expected);
    expect((await fleet.task(task.id)).result, given).toStrictEqual(expected);
    await fleet.propose({ type: 'policy', data: value() });
    expect(judged.pop(), given).toStrictEqual(expected);
  }
});

test.each(refused)('%s is refused before it is sent, and named', async (_, arrives, value) => {
  const { fleet } = await stage();
  const calls: readonly (readonly [string, () => Promise<unknown>])[] = [
    ['payload', () => fleet.submit({ type: 'echo', payload: value() })],
    ['tasks.1.payload', () => fleet.submitMany([{ type: 'echo' }, { type: 'echo', payload: [value()] }])],
    ['data', () => fleet.openProposal({ type: 'x', data: [[value()]] })],
  ];
  for (const [field, call] of calls) {
    const error: unknown = await call().catch((thrown: unknown) => thrown);
    expect(error, field).toMatchObject({ code: 'INVALID', fields: [{}] });
    const { message } = error as ConclaveError;
    expect(message).toMatch(new RegExp(`^${field}[. ]`));
    expect(message).toContain(refusalIn(arrives));
  }
  expect(await fleet.tasks()).toMatchObject({ total: 0 });
});

test('a result that cannot be sent ends its task at once, and says why', async () => {
  for (const [given, arrives, value] of refused) {
    const { fleet, runs } = await stage(value);
    const task = await fleet.submit({ type: 'give' });
    const outcome = await task.outcome();
    expect(outcome, given).toMatchObject({ status: 'failed', error: { code: 'INVALID' } });
    expect(outcome.error?.message, given).toMatch(/^result[. ]/);
    expect(outcome.error?.message, given).toContain(refusalIn(arrives));
    expect(runs(), given).toBe(1);
  }
});

test('the same nesting limit applies to values from every source', async () => {
  const nested = (depth: number): unknown => JSON.parse('['.repeat(depth) + ']'.repeat(depth));
  const { fleet } = await stage(() => nested(32));
  expect(await (await fleet.submit({ type: 'give' })).result()).toEqual(nested(32));
  expect(await (await fleet.submit({ type: 'echo', payload: nested(32) })).result()).toEqual(nested(32));
  await expect(fleet.submit({ type: 'echo', payload: nested(33) })).rejects.toMatchObject({
    code: 'INVALID',
    message: expect.stringMatching(/^payload(\.0)+ is nested more than/) as string,
  });
});

test('an invalid task is identified by its index in the list', async () => {
  const { fleet } = await stage();
  for (const wrong of [undefined, null, 'echo', [{ type: 'echo' }]]) {
    const tasks = [{ type: 'echo' }, wrong as unknown as TaskInput];
    const refused = { code: 'INVALID', fields: [{ field: expect.stringMatching(/^tasks\.1/) as string }] };
    await expect(fleet.submitMany(tasks), JSON.stringify(wrong)).rejects.toMatchObject(refused);
  }
});

test("an agent's profile arrives unchanged or is refused", async () => {
  const simulation = simulateFleet({ seed: 1 });
  const wrongs: readonly (readonly [string, object])[] = [
    ['capabilities', { capabilities: 'gpu' }],
    ['labels', { labels: ['eu'] }],
  ];
  const ada = await simulation.joinFleet({ id: 'ada', priority: 3 });
  for (const [field, wrong] of wrongs) {
    const refused = { code: 'INVALID', fields: [{ field }] };
    await expect(simulation.joinFleet({ id: 'bob', ...wrong })).rejects.toMatchObject(refused);
    expect(() => {
      ada.update(wrong);
    }).toThrow(new RegExp(`^${field} `));
  }
  const labels = { zone: 'eu' };
  ada.update({ labels, priority: undefined });
  labels.zone = 'us';
  await simulation.pass(5_000);
  expect(await ada.fleet.agent('ada')).toMatchObject({ priority: 3, labels: { zone: 'eu' } });
});

test('an invalid approval does not fall back to a fleet vote', async () => {
  const { fleet } = await stage();
  for (const wrong of [true, null, 'alice']) {
    const task = { type: 'echo', approval: wrong } as unknown as TaskInput;
    await expect(fleet.submit(task), String(wrong)).rejects.toMatchObject({
      fields: [{ field: 'approval' }],
    });
  }
});

test('equivalent spellings of a task match under one key', async () => {
  const { fleet } = await stage();
  const ways: readonly Partial<TaskInput>[] = [
    { requiredCapabilities: ['a', 'b'] },
    { requiredCapabilities: ['b', 'a'], payload: null, priority: 5 },
  ];
  const handles = await Promise.all(
    ways.map((way) => fleet.submit({ type: 'echo', idempotencyKey: 'k', ...way })),
  );
  expect(handles[1]?.id).toBe(handles[0]?.id);
  const other = { type: 'echo', idempotencyKey: 'k', requiredCapabilities: ['a'] };
  await expect(fleet.submit(other)).rejects.toMatchObject({ code: 'CONFLICT' });
});

test('text fields follow the same rule as values', async () => {
  const { fleet } = await stage();
  const half = '\ud83d';
  const calls: readonly (readonly [string, () => Promise<unknown>])[] = [
    ['target', () => fleet.submit({ type: 'echo', target: half })],
    ['description', () => fleet.propose({ type: 'x', description: half })],
    ['reason', () => fleet.vote({ proposal: 'p', voter: 'v', decision: 'approve', reason: half })],
  ];
  for (const [field, call] of calls)
    await expect(call(), field).rejects.toMatchObject({ code: 'INVALID', fields: [{ field }] });
});

test("a failure's causes appear in its outcome and in the leader's log", async () => {
  const lines: object[] = [];
  const debug = (fields: object): void => {
    lines.push(fields);
  };
  const log: Log = { debug, info: () => undefined, warn: () => undefined, error: () => undefined };
  const simulation = simulateFleet({ seed: 1 });
  const fetching = (): never => {
    const cause = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
    throw new DoNotRetry('no page', { cause: new TypeError('fetch failed', { cause }) });
  };
  await simulation.joinFleet({ id: 'ada', log });
  await simulation.joinFleet({ id: 'bob', electable: false, tasks: { fetch: fetching } });
  const fleet = await simulation.connectFleet();
  const task = await fleet.submit({ type: 'fetch' });
  const error = {
    name: 'DoNotRetry',
    message: 'no page',
    causes: [
      { name: 'TypeError', message: 'fetch failed' },
      { name: 'Error', message: 'connect ECONNREFUSED', code: 'ECONNREFUSED' },
    ],
    stack: expect.stringContaining('values.test.ts') as string,
  };
  expect(await task.outcome()).toMatchObject({ status: 'failed', error });
  expect((await fleet.task(task.id)).attempts).toMatchObject([{ attempt: 1, error }]);
  expect(lines).toContainEqual({ task: task.id, attempt: 1, agent: 'bob', err: error });
  const text = 'no page: fetch failed: connect ECONNREFUSED';
  await expect(task.result()).rejects.toThrow(text);
  expect((await fleet.explain(task.id)).text).toContain(text);
  await expect(task.result()).rejects.toBeInstanceOf(ConclaveError);
});
