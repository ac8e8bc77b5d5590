/** Versions under a real leader of release 0.3.0. */
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import { createMachine, sendTo, setup } from 'xstate';
import * as current from '../../src/index.ts';
import { defineMachine, fromTask, named } from '../../src/machines/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';

const release = await oldRelease('0.3.0');
const server = withServer();

const states = { open: { on: { close: 'closed' } }, closed: { type: 'final' } } as const;
const order = defineMachine('order', createMachine({ initial: 'open', states }), { version: 2 });
const boss = defineMachine(
  'boss',
  setup({ actors: { order: fromTask(order) } }).createMachine({
    initial: 'open',
    states: {
      open: {
        invoke: { id: 'child', src: 'order', onDone: 'done' },
        on: { close: { actions: sendTo('child', { type: 'close' }) } },
      },
      done: { type: 'final', entry: sendTo(named(order, 'two', { orStart: null }), { type: 'close' }) },
    },
  }),
);

test.skipIf(release === null)(
  'under an older leader, machines keep their versions, and a versioned task type asks for an upgrade',
  async () => {
    const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
    const address = { servers: server().url, log: silentLog };
    const leader = await old.joinFleet({ ...address, id: 'old' });
    const work = current.defineTask('work', { version: 2 });
    const tasks = [order.handle(), boss.handle(), work.handle(({ startVersion }) => startVersion)];
    const worker = await current.joinFleet({ ...address, id: 'new', electable: false, tasks });
    onTestFinished(async () => {
      await worker.leave();
      await leader.leave();
    });
    const { fleet } = worker;

    await fleet.submit(order, null, { name: 'one' });
    await fleet.named(order, 'one').send({ type: 'close' });
    await fleet.named(order, 'one').result();
    const parent = await fleet.submit(boss, null);
    await parent.send({ type: 'close' });
    await parent.result();
    await fleet.named(order, 'two').result();
    await fleet.schedule('hourly', { everyMs: 3_600_000, task: order.task(null) });

    const upgrade = { code: 'CONFLICT', message: expect.stringContaining('upgrade') as string };
    await expect(fleet.submit(work)).rejects.toMatchObject(upgrade);
    await expect(fleet.seekSource('readings', 1)).rejects.toMatchObject(upgrade);
    await expect(fleet.removeSource('readings')).rejects.toMatchObject(upgrade);
    await expect(fleet.lowerVersion(work, 1)).rejects.toMatchObject(upgrade);
    expect(await (await fleet.submit({ type: 'work' })).result()).toBe(1);
  },
);

test.skipIf(release === null)(
  'waitFor follows a send, and request and subscribe name the upgrade',
  async () => {
    const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
    const address = { servers: server().url, fleet: 'clients', log: silentLog };
    const leader = await old.joinFleet({ ...address, id: 'old' });
    const worker = await current.joinFleet({
      ...address,
      id: 'new',
      electable: false,
      tasks: [order.handle()],
    });
    onTestFinished(async () => {
      await worker.leave();
      await leader.leave();
    });
    const instance = worker.fleet.named(order, 'one');
    await instance.send({ type: 'other' }, { orStart: null });
    await instance.waitFor('open');

    const upgrade = { code: 'CONFLICT', message: expect.stringContaining('upgrade') as string };
    await expect(instance.request({ type: 'close' })).rejects.toMatchObject(upgrade);
    expect(await new Promise((error) => instance.subscribe({ error }))).toMatchObject(upgrade);
    await instance.send({ type: 'close' });
    await expect(instance.waitFor('open')).rejects.toMatchObject({ code: 'ALREADY_ENDED' });
  },
);
