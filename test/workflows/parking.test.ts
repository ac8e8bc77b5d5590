/** A long workflow that wakes on the agent where it waited continues without a replay, unless it could tell the difference. */
import { describe, expect, test, vi } from 'vitest';
import { defineTask, defineWorkflow } from '../../src/index.ts';
import { PARKED_MAX } from '../../src/runtime/agent/workflows/saved-values.ts';
import { GracefulCancellation } from '../../src/sdk/steps/journal/cancellation.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { PADDING } from '../support/caches.ts';

const WAKES = 32;
/** The first attempt, and the wakes 1, 2, 4, 8, 16 and 32, at which a simulation drops a parked handler. */
const RUNS_IF_PARKED = 7;

/** `each` runs before every sleep. Returns how often the handler's function has been called. */
async function runsOf(
  each: (task, context, simulation) => unknown,
  { options = {}, join = {}, wrap = (item) => item } = {},
) {
  const simulation = simulateFleet({ seed: 1 });
  const long = defineWorkflow('long', options);
  let [runs, mails] = [0, 0];
  const handler = long.handle(async (task, context) => {
    runs += 1;
    await context.step('load', () => PADDING);
    for (let i = 0; i < WAKES; i += 1) {
      await each(task, context, simulation);
      await context.sleep(`rest-${i}`, 5_000);
      await context.step(`mail-${i}`, () => void (mails += 1));
    }
  });
  await simulation.joinFleet({ id: 'ada', tasks: [wrap(handler)], ...join });
  await (await (await simulation.connectFleet()).submit(long)).result();
  expect([mails, simulation.report().problems]).toEqual([WAKES, []]);
  return runs;
}

const nothing = () => undefined;

test.each([
  ['nothing else', nothing],
  ['the log, tags and the time', (_, { log, tag, now }) => [log('round'), tag('a:b'), now()]],
  ['save', (_, { save, now }) => save('status', now())],
  [
    "a step's signal and timers",
    (_, { step, now }, { sleep }) => step(`wait-${now()}`, ({ signal }) => signal.aborted || sleep(10)),
  ],
])('a handler that uses %s is parked', async (_, each) => {
  expect(await runsOf(each)).toBe(RUNS_IF_PARKED);
});

test.each([
  ['its signal', (_, { signal }) => signal],
  ['attempt', ({ attempt }) => attempt],
  ['attemptToken', ({ attemptToken }) => attemptToken],
  ['saved', (_, { saved }) => saved],
  ['a real timer', () => clearTimeout(setTimeout(nothing, 60_000))],
  ['a simulated timer', (_task, _context, { sleep }) => void sleep(3_600_000)],
])('a handler that uses %s replays', async (_, each) => {
  expect(await runsOf(each)).toBe(WAKES + 1);
});

test.each([
  ['a wrapper', { wrap: (item) => ({ ...item, handler: (task, context) => item.handler(task, context) }) }],
  ['a hook', { join: { around: [(_, run) => run()] } }],
  ['the lenient rule', { options: { replay: 'lenient' } }],
  ['a cache without room', { join: { settings: { cacheBytesMax: 1 } } }],
])('a handler with %s replays', async (_, given) => {
  expect(await runsOf(nothing, given)).toBe(WAKES + 1);
});

test.each([
  ['nothing', 1],
  ['payload', 2],
  ['message', 2],
  ['message that comes while it runs', 2],
])('a parked handler counts with its large %s against the cache', async (large, expected) => {
  const simulation = simulateFleet({ seed: 1 });
  const text = 'x'.repeat(200_000);
  const review = defineWorkflow('review');
  const runs: number[] = [];
  let wakes = 0;
  const handler = review.handle(async (_, { step, receive }) => {
    runs.push(wakes);
    await step('load', () => PADDING);
    for (const name of ['first', 'second']) await receive(name, { type: 'note' });
    await Promise.all([step('slow', () => simulation.sleep(5_000)), receive('third', { type: 'note' })]);
  });
  await simulation.joinFleet({ id: 'ada', tasks: [handler], settings: { cacheBytesMax: 100_000 } });
  const task = await (await simulation.connectFleet()).submit(review, large === 'payload' ? text : null);
  for (wakes = 1; wakes <= 3; wakes += 1) {
    if (large === (wakes === 1 ? 'message' : wakes === 3 && 'message that comes while it runs'))
      await task.send({ type: 'unread', text });
    await simulation.pass(wakes === 3 ? 20_000 : 2_000);
    await task.send({ type: 'note' });
    await simulation.pass(1_000);
  }
  await task.result();
  // A simulation replays at the first two wakes in any case.
  expect(runs.filter((each) => each >= 2)).toHaveLength(expected);
});

describe('a parked handler', () => {
  /** It has taken two notes, and is parked. */
  async function parked(more: (task, context, round: number) => unknown = nothing) {
    const simulation = simulateFleet({ seed: 1 });
    const notes = defineWorkflow('notes');
    const runs: string[] = [];
    const join = (id: string) => {
      const handler = notes.handle(async (task, context) => {
        runs.push(id);
        await context.step('load', () => PADDING);
        const got: unknown[] = [];
        for (let i = 0; ; i += 1) {
          const { type } = await context.receive(`note-${i}`);
          if (type === 'end') return got;
          got.push((await more(task, context, i)) ?? type);
        }
      });
      return simulation.joinFleet({ id, tasks: [handler], electable: false });
    };
    await simulation.joinFleet({ id: 'leader' });
    await join('ada');
    const fleet = await simulation.connectFleet();
    const task = await fleet.submit(notes);
    const send = async (...types: string[]) => {
      for (const type of types) {
        await simulation.pass(1_000);
        await task.send({ type });
      }
      await simulation.pass(1_000);
    };
    await send('a', 'b', 'c', 'd');
    runs.length = 0;
    return { ...simulation, fleet, task, send, join, runs };
  }

  test('holds no slot, and goes on after a day', async () => {
    const { fleet, task, send, pass, runs } = await parked();
    expect((await fleet.task(task.id)).status).toBe('suspended');
    await pass(86_400_000);
    await send('e', 'end');
    expect([await task.result(), runs]).toEqual([['a', 'b', 'c', 'd', 'e'], []]);
  });

  test('is dropped if its task has run elsewhere', async () => {
    const { fleet, task, send, join, runs } = await parked();
    await join('bob');
    await fleet.drain('ada');
    await send('e');
    await fleet.resume('ada');
    await fleet.drain('bob');
    await send('end');
    expect([await task.result(), runs]).toEqual([
      ['a', 'b', 'c', 'd', 'e'],
      ['bob', 'ada'],
    ]);
  });

  test('reads the number of its present attempt', async () => {
    const { task, send } = await parked((own, _, round) => (round === 4 ? own.attempt : undefined));
    await send('e');
    await send('end');
    expect((await task.result()).at(-1)).toBeGreaterThanOrEqual(6);
  });

  test('replays for its cancellation', async () => {
    const { fleet, task, runs } = await parked();
    await fleet.cancel(task.id);
    expect([(await task.outcome()).status, runs]).toEqual(['cancelled', ['ada']]);
  });
});

test('an agent parks a limited number of handlers', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const long = defineWorkflow('long');
  let runs = 0;
  const handler = long.handle(async (_, { step, sleep }) => {
    runs += 1;
    await step('load', () => PADDING);
    for (const name of 'abc') await sleep(name, 60_000);
  });
  await simulation.joinFleet({ id: 'ada', tasks: [handler], slots: 2_000 });
  const fleet = await simulation.connectFleet();
  for (const length of [PARKED_MAX, 10])
    await fleet.submitMany(
      long,
      Array.from({ length }, () => null),
    );
  await simulation.pass(600_000);
  expect(runs).toBe(3 * (PARKED_MAX + 10) + 10);
});

test('a fan-out examines each call a few times, however many there are', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const [album, resize] = [defineWorkflow('album'), defineTask('resize')];
  const handler = album.handle(async ({ payload }, { call }) => {
    const sizes = await Promise.all(
      Array.from({ length: payload }, (_, n) => call(`picture-${n}`, resize.task(n))),
    );
    return sizes.reduce((a, b) => a + b);
  });
  await simulation.joinFleet({
    id: 'ada',
    slots: 100,
    tasks: [handler, resize.handle(({ payload }) => payload)],
  });
  const examined = vi.spyOn(GracefulCancellation.prototype, 'timeFor');
  expect(await (await (await simulation.connectFleet()).submit(album, 1_000)).result()).toBe(499_500);
  expect(examined.mock.calls.length).toBeLessThan(30_000);
  examined.mockRestore();
});
