/** What an agent of either release announces or stores holds under the other. */
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import * as current from '../../src/index.ts';
import { defineMachine, startTask } from '../../src/machines/index.ts';
import { withServer } from '../support/nats-server.ts';
import { PREVIOUS_FORMAT } from '../support/old-release.ts';
import { patientWith } from '../support/patient-settings.ts';
import { mixedFleet, old, previous, release, upgraded } from './support/mixed-fleet.ts';

const server = withServer();

test.skipIf(release === null).each([
  ['the previous release', old],
  ['this release', current],
])(
  'the defaults and the approval that an agent of %s announces hold under a leader of either',
  async (_, sdk) => {
    const { address, client, oldClient, start, replace, untilFormat } = await mixedFleet({
      servers: server().url,
      fleet: `types-${sdk.VERSION.replaceAll('.', '-')}`,
    });
    await start('a', previous);
    const refunded: string[] = [];
    const tasks = [
      sdk.defineTask('payout', { defaults: () => ({ priority: 8 }) }).handle(({ priority }) => priority),
      sdk.defineWorkflow('parent').handle((_, { call }) => call('pay', { type: 'payout' })),
      sdk
        .defineTask('refund', { approval: { people: ['alice'] } })
        .handle(({ id }) => void refunded.push(id)),
    ];
    const settings = patientWith({});
    const agent = await sdk.joinFleet({
      ...address,
      id: 'worker',
      electable: false,
      handleSignals: false,
      settings,
      tasks,
    });
    onTestFinished(() => agent.leave());

    const expectAnnounced = async () => {
      for (const fleet of [client, oldClient]) {
        for (const type of ['payout', 'parent'])
          expect(await (await fleet.submit({ type })).result()).toBe(8);
        const refund = await fleet.submit({ type: 'refund' });
        await expect.poll(() => fleet.task(refund.id)).toMatchObject({ proposal: expect.any(String) });
        expect(refunded).toEqual([]);
        await fleet.vote({
          proposal: (await fleet.task(refund.id)).proposal,
          person: 'alice',
          decision: 'approve',
        });
        await refund.result();
        expect(refunded.splice(0)).toEqual([refund.id]);
        expect((await fleet.types({ type: 'refund' })).types).toMatchObject([
          { agents: ['worker'], hasApproval: true },
        ]);
      }
    };

    await expectAnnounced();
    await replace('a', 'SIGTERM', upgraded);
    await untilFormat(FORMAT_LATEST);
    await expectAnnounced();
  },
);

test.skipIf(release === null)(
  'after a rollback, a bare handler goes on with the values that its steps have returned',
  async () => {
    const { address, client } = await mixedFleet({ servers: server().url, fleet: 'bare' });
    const ran: string[] = [];
    const diary = async (_, { step, receive }) => {
      await step('mail', () => void ran.push('mail'));
      const date = await step('date', () => (ran.push('date'), new Date(0)));
      await receive('close');
      return date instanceof Date ? 'a date' : date;
    };
    const settings = patientWith({ formatMax: PREVIOUS_FORMAT });
    const joining = { ...address, settings, handleSignals: false, tasks: { diary } };
    const first = await current.joinFleet({ ...joining, id: 'new' });
    const tasks = await client.submitMany([{ type: 'diary' }, { type: 'diary' }]);
    for (const task of tasks) await expect.poll(() => task.status()).toBe('suspended');
    await tasks[0].send({ type: 'close' });
    expect(await tasks[0].result()).toBe('a date');

    await first.leave();
    const second = await old.joinFleet({ ...joining, id: 'old' });
    onTestFinished(() => second.leave());
    await tasks[1].send({ type: 'close' });
    expect(await tasks[1].result()).toBe('a date');
    expect(ran).toHaveLength(4);
  },
);

test.skipIf(release === null)(
  'a machine starts tasks under the previous leader, and has transitions after the upgrade',
  async () => {
    const { address, client, oldClient, start, replace, untilFormat } = await mixedFleet({
      servers: server().url,
      fleet: 'devices',
    });
    await start('a', previous);
    const chart = setup({ actions: { startTask } }).createMachine({
      initial: 'idle',
      states: {
        idle: { on: { flip: 'faulted' } },
        faulted: { entry: { type: 'startTask', params: { type: 'repair' } }, on: { flip: 'idle' } },
      },
    });
    const charger = defineMachine('charger', chart, { index: { work: ({ value }) => value }, publish: true });
    const options = {
      ...address,
      id: 'worker',
      electable: false,
      handleSignals: false,
      settings: patientWith({}),
    };
    const agent = await current.joinFleet({ ...options, tasks: [charger.handle()] });
    onTestFinished(() => agent.leave());
    const instance = client.named(charger, 'c1');
    const flip = async () => (await instance.request({ type: 'flip' }, { orStart: null })).value;
    const repairs = async () => (await client.tasks({ type: 'repair' })).total;
    expect([await flip(), await flip(), await repairs()]).toEqual(['faulted', 'idle', 1]);
    await expect(instance.history({ transitions: true })).rejects.toMatchObject({ code: 'CONFLICT' });

    await replace('a', 'SIGTERM', upgraded);
    await untilFormat(FORMAT_LATEST);
    await expect.poll(async () => (await client.types({ type: 'charger' })).types[0].index).toEqual(['work']);
    const heard = [];
    oldClient.onEvent('task.*', ({ to }, kind) => kind === 'task.transitioned' && heard.push(to));
    await oldClient.status();
    expect([await flip(), await repairs()]).toEqual(['faulted', 2]);
    await expect.poll(() => heard).toEqual([['faulted']]);
    expect((await instance.history({ transitions: true })).entries.map(({ number }) => number)).toEqual([
      4, 3, 2, 1,
    ]);
  },
);
