/** One short case on a real server for each feature whose rules are tested in the simulation. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import type { Handler } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { withFleets } from '../support/fleets.ts';
import { managed } from '../support/limited-account.ts';
import { withServer } from '../support/nats-server.ts';
import { until } from '../support/until.ts';

const server = withServer();
const { join, client, freshName } = withFleets(server);

test('a machine takes events and fires its timer, and keeps its context on the next agent', async () => {
  const counter = defineMachine(
    'counter',
    createMachine({
      context: { count: 0 },
      initial: 'open',
      states: {
        open: {
          on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) }, close: 'closing' },
        },
        closing: { after: { 10: 'closed' } },
        closed: { type: 'final' },
      },
      output: ({ context }) => context.count,
    }),
  );
  const options = {
    fleet: freshName(),
    tasks: [counter.handle()],
    settings: { heartbeatIntervalMs: 100, leaveGraceMs: 200 },
  };
  const ada = await join({ ...options, id: 'ada' });
  const instance = (await client(options.fleet)).named(counter, 'visits');
  expect((await instance.request({ type: 'add' }, { orStart: null })).context).toEqual({ count: 1 });
  await join({ ...options, id: 'bob' });
  await ada.leave();
  await instance.send({ type: 'add' });
  await instance.send({ type: 'close' });
  expect(await instance.result()).toBe(2);
});

test('a schedule submits a task at its tick', async () => {
  const { fleet } = await join({ fleet: freshName(), id: 'ada', tasks: { sweep: () => 'swept' } });
  const completed = new Promise<{ readonly id: string }>((resolve) =>
    fleet.onEvent('task.completed', resolve),
  );
  await fleet.schedule('often', { everyMs: 1_000, task: { type: 'sweep' } });
  expect(await fleet.task((await completed).id)).toMatchObject({
    result: 'swept',
    tick: { schedule: 'often' },
  });
});

test('a limit holds tasks back until a place is free', async () => {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => (release = resolve));
  const { fleet } = await join({ fleet: freshName(), id: 'ada', slots: 5, tasks: { call: () => released } });
  await fleet.limit('type:call', { running: 2 });
  const tasks = await fleet.submitMany(Array.from({ length: 5 }, () => ({ type: 'call' })));
  await Promise.all(tasks.slice(0, 2).map((task) => task.assigned()));
  expect(await fleet.limits()).toMatchObject([{ name: 'type:call', active: 2 }]);
  expect((await fleet.tasks({ status: 'pending' })).total).toBe(3);
  release();
  for (const task of tasks) expect(await task.outcome()).toMatchObject({ status: 'completed' });
});

/** The number of messages that were ever written to the fleet's value stream. */
function valuesWritten(fleet: string): Promise<number> {
  return managed({ servers: [server().url] }, async ({ streams }) => {
    const info = await streams.info(`CONCLAVE-VALUES_${fleet}`).catch(() => null);
    return info?.state.last_seq ?? 0;
  });
}

test('a large payload and a large result pass through the value stream', async () => {
  const name = freshName();
  const { fleet } = await join({
    fleet: name,
    id: 'ada',
    tasks: { shout: ({ payload }) => String(payload).toUpperCase() },
  });
  const task = await fleet.submit({ type: 'shout', payload: 'é'.repeat(300_000) });
  expect((await task.result()) === 'É'.repeat(300_000)).toBe(true);
  expect(await valuesWritten(name)).toBeGreaterThanOrEqual(2);
});

test('an idle workflow moves to the value stream, and a message brings it back', async () => {
  const name = freshName();
  const notes = Array.from({ length: 2_000 }, (_, i) => i * i).join();
  let runs = 0;
  const patient: Handler = async (_, { step, receive }) => {
    const saved = await step('notes', () => ((runs += 1) === 1 ? notes : 'taken again'));
    return [saved, await receive('go')];
  };
  // Without a cache, the next attempt gets its saved value from the leader.
  const settings = { coldAfterMs: 1, warmBytes: 1, cacheBytesMax: 1, snapshotLookMs: 100 };
  const { fleet } = await join({ fleet: name, id: 'ada', settings, tasks: { patient } });
  const task = await fleet.submit({ type: 'patient' });
  await until(async () => (await valuesWritten(name)) > 0);
  await task.send('now');
  expect(await task.result()).toEqual([notes, 'now']);
});

test("a client reads a task's output while it runs", async () => {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => (release = resolve));
  const talk: Handler = async (_, { write }) => {
    write('hello');
    await released;
    write('world');
  };
  const name = freshName();
  await join({ fleet: name, id: 'ada', tasks: { talk } });
  const task = await (await client(name)).submit({ type: 'talk' });
  const values: unknown[] = [];
  for await (const piece of task.output()) {
    if (piece.kind !== 'value') continue;
    values.push(piece.value);
    release();
  }
  expect(values).toEqual(['hello', 'world']);
});
