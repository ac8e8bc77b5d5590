/** What an actor's attempts are sent of a backlog, and that no call which is held back is forgotten. */
import { expect, test } from 'vitest';
import { workflowOf } from '../../src/runtime/agent/workflows/workflow-attempt.ts';
import { counterWith } from '../simulation/support/actor-fleet.ts';
import { times } from '../simulation/support/request-fleet.ts';
import { MINUTE, SECOND, valueFleet } from '../simulation/support/value-fleet.ts';

const counter = counterWith({
  pay: async ({ state, step }) => (state.count += await step('pay', () => 1)),
  rest: async ({ state, sleep }) => {
    for (const i of times(3)) await sleep(`rest${i}`, SECOND);
    return (state.count += 1);
  },
  ask: async ({ state, call }) => (state.count += await call('child', { type: 'echo', payload: 1 })),
});

/** `sent` lists how many calls each attempt was given. */
async function backlogFleet(settings = {}) {
  const sent: number[] = [];
  const handler = counter.handle();
  const run = (task, context) => {
    sent.push(workflowOf(context).messages.filter(({ kind }) => kind === 'sent').length);
    return handler.handler(task, context);
  };
  const all = await valueFleet({
    machines: [{ ...handler, handler: run }],
    settings: { formatDelayMs: 1, entryBytesMax: 30_000, ...settings },
  });
  await all.pass(SECOND);
  const one = all.fleet.actor(counter, 'one');
  await one.call('add', 0);
  /** The calls are all stored before the first one runs. */
  const queue = async (methods: string[]) => {
    await all.fleet.pause('type:counter');
    const answers = Promise.all(
      methods.map((method) => one.call(method, undefined, { timeoutMs: 10 * MINUTE })),
    );
    await all.pass(SECOND);
    sent.length = 0;
    await all.fleet.resume('type:counter');
    return { answers };
  };
  return { ...all, one, sent, queue };
}

const counts = (length: number) => times(length).map((i) => i + 1);
const sum = (numbers: number[]) => numbers.reduce((total, each) => total + each, 0);

test.each(['pay', 'rest', 'ask'])('each call of a backlog of %s is sent a few times', async (method) => {
  const { queue, sent } = await backlogFleet();
  const { answers } = await queue(times(30).map(() => method));
  expect(await answers).toEqual(counts(30));
  expect(sum(sent)).toBeLessThanOrEqual(7 * 30);
  expect(Math.max(...sent.slice(2))).toBe(2);
});

test('calls without steps share an attempt, also after a backlog of calls with steps', async () => {
  const { queue, sent } = await backlogFleet();
  await (
    await queue(times(10).map(() => 'pay'))
  ).answers;
  await (
    await queue(times(20).map(() => 'add'))
  ).answers;
  expect(sent).toEqual([20]);
});

test('calls without steps behind calls with steps get batches that double', async () => {
  const { queue, sent } = await backlogFleet();
  const { answers } = await queue([...times(5).map(() => 'pay'), ...times(30).map(() => 'add')]);
  expect(await answers).toEqual(counts(35));
  expect(sent.slice(5)).toEqual([2, 4, 8, 16]);
});

test('a backlog is worked off in order through elections and cold storage', async () => {
  const { queue, pass, join, hostOf, events } = await backlogFleet({ coldAfterMs: 1, warmBytes: 1 });
  const { answers } = await queue(times(40).map((i) => ['rest', 'add', 'pay', 'ask', 'add'][i % 5]));
  for (const [next, previous] of [
    ['bob', 'ada'],
    ['eve', 'bob'],
  ]) {
    await join(next);
    await pass(4 * SECOND);
    hostOf(previous).crash();
  }
  expect(await answers).toEqual(counts(40));
  expect(events('segments.recalled')).not.toEqual([]);
});
