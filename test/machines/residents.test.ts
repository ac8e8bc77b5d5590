/** A busy instance stays on its agent, which is sent only its new messages. Nothing else about it changes. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { fromPromise } from 'xstate';
import { RESIDENT_MS } from '../../src/domain/workflows/cached-values.ts';
import { SavedCache } from '../../src/runtime/agent/workflows/saved-values.ts';
import { watchCaches } from '../support/caches.ts';
import { log, note, typeOf, withoutAgents } from './support/in-fleet.ts';

const settings = { formatDelayMs: 1 };
const upTo = (count: number) => Array.from({ length: count }, (_, i) => i);
const counter = (options = {}) =>
  typeOf(
    'thing',
    {
      initial: 'idle',
      on: { add: { actions: note(({ event }) => event.n) }, nap: '.napping', work: '.working' },
      states: {
        idle: {},
        napping: { after: { 300: 'idle' } },
        working: { invoke: { src: fromPromise(() => Promise.resolve(1)), onDone: 'idle' } },
      },
    },
    {},
    options,
  );

/** The instance has taken three events on `ada`, and `bob` is free. It has no retry to spare. */
async function resident({ input = null as unknown, ada = {} } = {}) {
  const lookups = vi.spyOn(SavedCache.prototype, 'assignmentBefore');
  onTestFinished(() => lookups.mockRestore());
  const staged = await withoutAgents(() => counter(), { settings });
  const { fleet, thing, instance, join, pass } = staged;
  await join('ada', ada);
  await pass(1_000);
  const { id } = await fleet.submit(thing, input, { name: 'one', maxRetries: 0, group: 'tenant:a' });
  await pass(500);
  await join('bob');
  let sent = 0;
  const add = async (count = 1) => {
    for (let i = 0; i < count; i += 1) await instance.request({ type: 'add', n: sent++ });
  };
  await add(3);
  const resumed = () => lookups.mock.results.filter(({ value }) => value !== undefined).length;
  const lastAgent = async () => (await fleet.task(id)).attempts.at(-1)!.agent;
  const check = async () => expect((await staged.state()).notes).toEqual(upTo(sent));
  return { ...staged, id, add, resumed, lastAgent, check };
}

test('it stays on its agent, reads as suspended, and holds no slot', async () => {
  const { fleet, id, thing, resumed, lastAgent, check } = await resident();
  expect([resumed(), await lastAgent()]).toEqual([3, 'ada']);
  expect((await fleet.task(id)).status).toBe('suspended');
  await (fleet.named(thing, 'two') as any).request({ type: 'nap' }, { orStart: { agent: 'ada' } });
  await check();
});

test.each([20_000, 600_000])('an input of %i bytes is not sent again', async (bytes) => {
  const { world, add, check } = await resident({ input: 'x'.repeat(bytes) });
  const publish = vi.spyOn(world.broker, 'publish');
  await add(2);
  expect(publish.mock.calls.reduce((sum, [, { data }]) => sum + data.length, 0)).toBeLessThan(20_000);
  await check();
});

test('its handler is given the same task as after a whole assignment', async () => {
  const seen: any[] = [];
  const { handler, ...rest } = counter().handle();
  const spying = (task: any, context: any) => (seen.push(task), handler(task, context));
  const { resumed } = await resident({ input: { a: [1] }, ada: { tasks: [{ ...rest, handler: spying }] } });
  expect(resumed()).toBe(3);
  expect(seen.at(-1)).toEqual({ ...seen[0], attempt: 4, attemptToken: expect.any(Number) });
  expect(new Set(seen.map(({ attemptToken }) => attemptToken)).size).toBe(4);
});

test('its timers fire on time, and its promises end', async () => {
  const { play, state, resumed } = await resident();
  await play('nap', 250);
  expect((await state()).value).toBe('napping');
  await play(100);
  expect((await state()).value).toBe('idle');
  await play('work', 500);
  expect([(await state()).value, resumed()]).toEqual(['idle', 7]);
});

test.each(['cold', 'stale'] as const)(
  'an agent whose cache is %s is sent the whole assignment',
  async (condition) => {
    const counts = watchCaches(condition);
    const { add, check, fleet, id } = await resident();
    await add(7);
    await check();
    expect([(await fleet.task(id)).attempts.at(-1)!.attempt, counts.misses]).toEqual([11, 0]);
  },
);

test('it leaves beyond the bound on memory', async () => {
  const { resumed, check } = await resident({
    input: 'x'.repeat(70_000),
    ada: { settings: { cacheBytesMax: 65_536 } },
  });
  expect(resumed()).toBe(0);
  await check();
});

test('it leaves when it has been idle', async () => {
  const keep = vi.spyOn(SavedCache.prototype, 'keep');
  onTestFinished(() => keep.mockRestore());
  const { fleet, pass, add, resumed, check } = await resident();
  const [id, entry] = keep.mock.lastCall!;
  // Requests keep the simulation from skipping the time.
  for (let ms = 0; ms <= 2 * RESIDENT_MS; ms += 1_000)
    await pass(1_000).then(() => fleet.pause(`type:other${ms}`));
  expect((keep.mock.contexts.at(-1) as SavedCache).take(id, { ...entry, count: 1 })).toBeNull();
  await add();
  expect(resumed()).toBe(3);
  await check();
});

test.each(['killed', 'frozen', 'drained'])('it moves without a retry when its agent is %s', async (fault) => {
  const { hostOf, fleet, add, lastAgent, check } = await resident();
  if (fault === 'killed') hostOf('ada').crash();
  else if (fault === 'frozen') hostOf('ada').pause(60_000);
  else await fleet.drain('ada');
  await add(2);
  expect(await lastAgent()).toBe('bob');
  await check();
});

test('it moves to a newer version', async () => {
  const { join, pass, add, lastAgent, agentOf, check } = await resident();
  await agentOf('bob').leave();
  await join('new', { tasks: [counter({ version: 2 }).handle()] });
  await pass(100);
  await add();
  expect(await lastAgent()).toBe('new');
  await check();
});

test('it reaches another agent in the end, although it is never idle', async () => {
  const { add, lastAgent } = await resident();
  await add(70);
  expect(await lastAgent()).toBe('bob');
});

test('it stays through an election', async () => {
  const { joinFleet, fleet, pass, add, resumed, check } = await resident();
  const next = await joinFleet({ id: 'next', priority: 10, log, settings });
  await pass(500);
  await fleet.elect();
  await pass(1_500);
  await add(2);
  expect([next.isLeader, resumed()]).toEqual([true, 5]);
  await check();
});

test('a new pause or limit holds its next event', async () => {
  const { fleet, play, state } = await resident();
  await fleet.pause('type:thing');
  await play('add', 500);
  expect((await state()).unread).toBe(1);
  await fleet.limit('type:thing', { starts: 1, perMs: 3_600_000 });
  await fleet.resume('type:thing');
  await play(500, 'add', 500);
  expect(await state()).toMatchObject({ unread: 1, notes: { length: 4 } });
});

test('it cleans up when it is cancelled', async () => {
  const config = { initial: 'open', states: { open: { on: { stop: 'closed' } }, closed: { type: 'final' } } };
  const make = () => typeOf('thing', config, {}, { cleanupMs: 60_000, cancelEvent: { type: 'stop' } });
  const { play, instance, state } = await withoutAgents(make, { settings });
  await play('join', 1_000, 'start', 100, 'other', 100);
  await instance.cancel();
  await play(200);
  expect((await state()).value).toBe('closed');
});
