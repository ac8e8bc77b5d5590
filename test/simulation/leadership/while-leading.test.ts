/** `whileLeading` in a simulated fleet. */
import { expect, test } from 'vitest';
import type { JoinOptions, LeaderContext, WhileLeading } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { seedsOf } from '../../support/sample.ts';

const untilAborted: WhileLeading = ({ signal }) =>
  new Promise((resolve) => signal.addEventListener('abort', resolve));

/** A fleet whose agents record each start, abort and return of `whileLeading`, and their logs. */
function recorded(seed = 1) {
  const simulation = simulateFleet({ seed });
  const events: { id: string; what: string; token: number; at: number }[] = [];
  const logs: string[] = [];
  const note = (_: object, message: string): void => void logs.push(message);
  const log = { debug: () => undefined, info: () => undefined, warn: note, error: note };
  const join = (id: string, run = untilAborted, more: Partial<JoinOptions> = {}) => {
    const whileLeading = async (context: LeaderContext): Promise<void> => {
      const record = (what: string) =>
        events.push({ id, what, token: context.fencingToken, at: simulation.world.now });
      record('start');
      context.signal.addEventListener('abort', () => record('abort'));
      try {
        await run(context);
      } finally {
        record('return');
      }
    };
    return simulation.joinFleet({ id, log, whileLeading, ...more });
  };
  return {
    ...simulation,
    join,
    events,
    story: () => events.map(({ id, what }) => `${id} ${what}`),
    stepsOf: (id: string) => events.filter((each) => each.id === id).map(({ what }) => what),
    starts: () => events.filter(({ what }) => what === 'start'),
    logged: () => logs.filter((message) => message.startsWith('whileLeading')),
  };
}

test('over twenty elections, starts and aborts alternate strictly', async () => {
  const { join, pass, events, starts, logged } = recorded();
  const agents = [await join('a'), await join('b'), await join('c')];
  const { fleet } = await join('worker', untilAborted, { electable: false });
  await pass(2_000);
  const tokens = [(await fleet.status()).fencingToken];
  for (let i = 0; i < 20; i += 1) {
    agents[i % 3]!.update({ priority: i + 1 });
    await fleet.elect();
    await pass(1_500);
    tokens.push((await fleet.status()).fencingToken);
  }
  const changes = events.filter(({ what }) => what !== 'return');
  expect(changes.map(({ what }) => what)).toEqual(changes.map((_, i) => (i % 2 === 0 ? 'start' : 'abort')));
  const started = starts().map(({ token }) => token);
  expect(started).toEqual(expect.arrayContaining(tokens));
  expect(started).toEqual([...new Set(started)].sort((a, b) => a - b));
  expect(new Set(events.map(({ id }) => id))).toEqual(new Set(['a', 'b', 'c']));
  expect(logged()).toEqual([]);
});

test('the next term waits until the last call has returned', async () => {
  const { join, pass, sleep, stepsOf, logged } = recorded();
  const { fleet } = await join('a', async (context) => {
    await untilAborted(context);
    await sleep(8_000);
  });
  await pass(1_000);
  await fleet.elect();
  await pass(7_000);
  expect(stepsOf('a')).toEqual(['start', 'abort']);
  expect(logged()).toEqual([expect.stringContaining('has not returned')]);
  await pass(2_000);
  expect(stepsOf('a')).toEqual(['start', 'abort', 'return', 'start']);
});

test('a call that returns is not repeated in its term, and its signal is still aborted', async () => {
  const { join, pass, stepsOf } = recorded();
  const agent = await join('a', ({ fleet }) => fleet.submit({ type: 'report' }));
  await pass(60_000);
  expect((await agent.fleet.tasks()).total).toBe(1);
  await agent.leave();
  expect(stepsOf('a')).toEqual(['start', 'return', 'abort']);
});

test('a call that throws is logged, aborted and retried with a growing, bounded delay', async () => {
  const { join, pass, stepsOf, starts, logged } = recorded();
  await join('a', () => {
    throw new Error('the sensor is down');
  });
  await pass(180_000);
  const times = starts().map(({ at }) => at);
  const delays = times.slice(1).map((at, i) => at - times[i]!);
  expect(delays[0]).toBeGreaterThanOrEqual(500);
  expect(delays[0]).toBeLessThan(1_100);
  expect(delays.at(-1)).toBeGreaterThanOrEqual(15_000);
  expect(Math.max(...delays)).toBeLessThan(30_100);
  expect(stepsOf('a')).toEqual(times.flatMap(() => ['start', 'return', 'abort']));
  expect(logged()).toHaveLength(times.length);
});

test('rejecting with the reason of the abort is not logged', async () => {
  const { join, pass, logged } = recorded();
  const agent = await join('a', async (context) => {
    await untilAborted(context);
    context.signal.throwIfAborted();
  });
  await pass(1_000);
  await agent.leave();
  expect(logged()).toEqual([]);
});

test('a frozen leader is aborted as it thaws, and does not start again with its old token', async () => {
  const { join, pass, hostOf, world, story, events, starts } = recorded();
  await join('a');
  await join('b', untilAborted, { priority: 1 });
  await pass(2_000);
  hostOf('a').pause();
  await pass(10_000);
  expect(story()).toEqual(['a start', 'b start']);
  expect(starts()[1]!.token).toBeGreaterThan(starts()[0]!.token);
  const thawedAt = world.now;
  hostOf('a').resume();
  await pass(20_000);
  expect(story()).toEqual(['a start', 'b start', 'a abort', 'a return']);
  expect(events[2]!.at).toBe(thawedAt);
});

test('a leader that is cut off aborts without hearing of its successor', async () => {
  const { join, pass, hostOf, stepsOf } = recorded();
  await join('a');
  await join('b', untilAborted, { priority: 1 });
  await pass(2_000);
  hostOf('a').cut();
  await pass(6_000);
  expect(stepsOf('a')).toEqual(['start', 'abort', 'return']);
  hostOf('a').heal();
  await pass(20_000);
  expect([stepsOf('a'), stepsOf('b')]).toEqual([['start', 'abort', 'return'], ['start']]);
});

test('a lone leader continues after an outage', async () => {
  const { join, pass, hostOf, stepsOf } = recorded();
  await join('a');
  await pass(2_000);
  hostOf('a').cut();
  await pass(8_000);
  hostOf('a').heal();
  await pass(20_000);
  expect(stepsOf('a')).toEqual(['start', 'abort', 'return', 'start']);
});

test('a leader that leaves hands over only after the call has returned', async () => {
  const { join, pass, sleep, story } = recorded();
  const agent = await join('a', async (context) => {
    await untilAborted(context);
    await sleep(4_000);
  });
  await join('b');
  await pass(2_000);
  await agent.leave();
  await pass(1_000);
  expect(story()).toEqual(['a start', 'a abort', 'a return', 'b start']);
});

test('a call that ignores its signal delays leaving by at most leaveGraceMs', async () => {
  const { join, pass, world, story } = recorded();
  const agent = await join('a', () => new Promise(() => undefined), { settings: { leaveGraceMs: 4_000 } });
  await join('b');
  await pass(2_000);
  const askedAt = world.now;
  await agent.leave();
  expect(world.now - askedAt).toBeLessThanOrEqual(4_000);
  await pass(1_000);
  expect(story()).toEqual(['a start', 'a abort', 'b start']);
  expect(await (await join('c')).fleet.election()).toMatchObject({ cause: 'handover' });
});

test.each(seedsOf({ large: 3, small: 1 }))(
  'under random faults calls alternate, and one runs at the end (seed %i)',
  async (seed) => {
    const { join, pass, trouble, stepsOf } = recorded(seed);
    const ids = ['a', 'b', 'c'];
    for (const id of ids) await join(id);
    await trouble({ forMs: 60_000 });
    await pass(30_000);
    for (const id of ids) expect(stepsOf(id).join(' ')).toMatch(/^(start abort return ?)*(start)?$/);
    expect(ids.filter((id) => stepsOf(id).at(-1) === 'start')).toHaveLength(1);
  },
);

test('whileLeading must be a function', async () => {
  const joining = simulateFleet({ seed: 1 }).joinFleet({ id: 'a', whileLeading: 'poll' as never });
  await expect(joining).rejects.toMatchObject({ code: 'INVALID', fields: [{ field: 'whileLeading' }] });
});
