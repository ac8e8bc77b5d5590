/** Messages between instances never fail their sender. */
import { describe, expect, test } from 'vitest';
import { assign, createMachine, enqueueActions } from 'xstate';
import type { JoinOptions } from '../../src/index.ts';
import { defineMachine, named } from '../../src/machines/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { fewProbes } from '../simulation/support/idle.ts';

const MINUTE = 60_000;

const sink = defineMachine(
  'sink',
  createMachine({
    context: { got: [] as number[] },
    initial: 'open',
    states: {
      open: {
        on: {
          item: { actions: assign({ got: ({ context, event }) => [...context.got, event['n'] as number] }) },
          crash: { actions: () => JSON.parse('{') },
          end: 'ended',
        },
      },
      ended: { type: 'final' },
    },
  }),
  { defaults: { maxRetries: 0 } },
);

interface Order {
  readonly name?: string;
  readonly id?: string;
  readonly orStart?: true;
  readonly count?: number;
  readonly bytes?: number;
}

/** Numbers its messages from 0. */
const source = defineMachine(
  'source',
  createMachine({
    context: { sent: 0 },
    on: {
      post: {
        actions: enqueueActions(({ context: { sent }, event, enqueue }) => {
          const { name = 'a', id, orStart, count = 1, bytes = 0 } = event as Order;
          const to: any = id ? { conclave$$to: { id } } : named(sink, name, orStart ? { orStart: {} } : {});
          for (let i = 0; i < count; i += 1)
            enqueue.sendTo(to, { type: 'item', n: sent + i, padding: 'x'.repeat(bytes) });
          enqueue.assign({ sent: sent + count });
        }),
      },
    },
  }),
  { defaults: { maxRetries: 0 } },
);

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

async function stage(settings: JoinOptions['settings'] = {}) {
  const simulation = simulateFleet({ seed: 1 });
  const dropped: unknown[] = [];
  const warn = (fields: object, text: string): void => {
    if (text === 'a message was dropped') dropped.push((fields as { reason: string }).reason);
  };
  const tasks = [sink.handle(), source.handle()];
  for (const id of ['ada', 'bob'])
    await simulation.joinFleet({
      id,
      tasks,
      settings: { ...fewProbes, ...settings },
      log: { ...silentLog, warn },
    });
  const fleet = await simulation.connectFleet();
  const [sender, a] = [fleet.named(source, 's'), fleet.named(sink, 'a')];
  const { pass } = simulation;
  return {
    fleet,
    a,
    pass,
    dropped,
    simulation,
    sender,
    post: async (order: Order = {}) => {
      await sender.send({ type: 'post', ...order }, { orStart: {} });
      await pass(1_000);
    },
    start: async (type = 'start') => {
      const { id } = await a.send({ type }, { orStart: {} });
      await pass(1_000);
      return id;
    },
    got: async () => (await a.snapshot()).context.got,
    sent: async () => (await sender.snapshot()).context.sent,
  };
}

describe('a message from an instance', () => {
  test('a message to an ended or unknown instance is dropped and logged', async () => {
    const { post, start, sent, dropped, simulation } = await stage();
    const id = await start('end');
    await post({ id });
    await post({ id: 'unknown' });
    expect([await sent(), dropped]).toEqual([2, [`task ${id} has ended`, 'task unknown has ended']]);
    expect(simulation.report().problems).toEqual([]);
  });

  test('a message waits for a task to hold its name', async () => {
    const { post, start, pass, got, dropped } = await stage();
    await post({ count: 2 });
    await pass(20_000);
    await start();
    await post();
    await pass(MINUTE);
    expect([await got(), dropped]).toEqual([[0, 1, 2], []]);
  });

  test('a message to a name that nobody holds within a minute is dropped', async () => {
    const { post, start, pass, got, sent, dropped } = await stage();
    await post();
    await pass(55_000);
    expect(dropped).toEqual([]);
    await pass(30_000);
    await start();
    expect([await sent(), await got(), dropped]).toEqual([1, [], ['sink a was not started in time']]);
  });

  test('a message to a failed instance is kept for its retry', async () => {
    const { fleet, post, start, pass, got, dropped } = await stage();
    const id = await start('crash');
    await post({ id });
    await post({ orStart: true });
    await pass(70_000);
    await fleet.retry(id, { skip: true });
    await pass(MINUTE);
    expect([await got(), dropped]).toEqual([[0, 1], []]);
  });

  test('a full mailbox delays messages, in order across addresses and elections', async () => {
    const { fleet, post, start, pass, got, simulation } = await stage();
    const id = await start();
    await fleet.pause('type:sink');
    for (let i = 0; i < 4; i += 1) await post({ count: 2, bytes: 200_000, ...(i % 2 === 0 && { id }) });
    // It would fit.
    await post();
    await fleet.elect();
    await pass(10_000);
    await fleet.resume('type:sink');
    await pass(MINUTE);
    expect(await got()).toEqual(upTo(9));
    expect(simulation.report().problems).toEqual([]);
  });

  test('a fleet that is full of tasks delays a message that starts one', async () => {
    const { fleet, post, pass, got, sender } = await stage({ tasksMax: 10, endedTasksMax: 2 });
    await post({ count: 0 });
    for (let i = 0; i < 14; i += 1) await post({ name: `other-${i}`, orStart: true });
    await post({ orStart: true });
    expect((await sender.snapshot()).status).not.toBe('failed');
    for (let i = 0; i < 14; i += 1) {
      await fleet.named(sink, `other-${i}`).send({ type: 'end' });
      await pass(MINUTE);
    }
    expect(await got()).toEqual([14]);
  });
});

test('a sender goes on while its messages wait', async () => {
  const { fleet, post, start, sent } = await stage();
  await start('crash');
  await post({ count: 600 });
  await post({ count: 600 });
  await post({ name: 'nobody' });
  await post({ name: 'b', orStart: true });
  expect([await sent(), (await fleet.named(sink, 'b').snapshot()).context.got]).toEqual([1_202, [1_201]]);
});

test('a message that starts an instance does not overtake those that wait for it', async () => {
  const { post, got } = await stage();
  await post({ count: 2 });
  await post({ orStart: true });
  expect(await got()).toEqual([0, 1, 2]);
});

test('a client still gets an error', async () => {
  const { fleet, a, start, post } = await stage();
  await post();
  await expect(a.send({ type: 'item' })).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await start('crash');
  await expect(a.send({ type: 'item' })).rejects.toMatchObject({ code: 'CONFLICT' });
  const ended = await fleet.submit(sink);
  await ended.cancel();
  await ended.outcome();
  await expect(ended.send({ type: 'item' })).rejects.toMatchObject({ code: 'ALREADY_ENDED' });
});
