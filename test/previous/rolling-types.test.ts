/** Agents of the previous release announce nothing. Those of this release announce their types once the format is raised. */
import { expect, onTestFinished, test } from 'vitest';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import * as current from '../../src/index.ts';
import { withServer } from '../support/nats-server.ts';
import { patientWith } from '../support/patient-settings.ts';
import { mixedFleet, old, previous, release, upgraded } from './support/mixed-fleet.ts';

const server = withServer();

test.skipIf(release === null)(
  'defaults and approvals begin when the format is raised, beside an old agent',
  async () => {
    const { address, client, oldClient, start, replace, untilFormat } = await mixedFleet({
      servers: server().url,
      fleet: 'types',
    });
    await start('a', previous);
    const joining = {
      ...address,
      electable: false,
      handleSignals: false,
      slots: 4,
      settings: patientWith({}),
    };
    const refunded: string[] = [];
    const payout = current.defineTask('payout', { defaults: () => ({ priority: 8 }) });
    const parent = current.defineWorkflow('parent').handle((_, { call }) => call('pay', payout.task(null)));
    const refund = current.defineTask('refund', { approval: { people: ['alice'] } });
    const agents = [
      await old.joinFleet({
        ...joining,
        id: 'old',
        tasks: { payout: ({ priority }) => priority, refund: () => void refunded.push('old') },
      }),
      await current.joinFleet({
        ...joining,
        id: 'new',
        tasks: [
          payout.handle(({ priority }) => priority),
          parent,
          refund.handle(() => void refunded.push('new')),
        ],
      }),
    ];
    onTestFinished(async () => {
      await Promise.all(agents.map((agent) => agent.leave()));
    });

    // The previous leader accepts the marks of typed submits and children, and adds no defaults.
    expect(await (await client.submit(payout, null)).result()).toBe(8);
    expect(await (await client.submit({ type: 'parent' })).result()).toBe(8);
    expect(await (await client.submit({ type: 'payout' })).result()).toBe(5);

    await replace('a', 'SIGTERM', upgraded);
    await untilFormat(FORMAT_LATEST);
    const many = (type: string) => oldClient.submitMany(Array.from({ length: 10 }, () => ({ type })));
    const [payouts, refunds] = [await many('payout'), await many('refund')];
    expect(await Promise.all(payouts.map((task) => task.result()))).toEqual(payouts.map(() => 8));
    await expect.poll(async () => (await client.proposals()).proposals.length).toBe(refunds.length);
    expect(refunded).toEqual([]);
    expect((await client.types({ type: 'refund' })).types).toMatchObject([
      { agents: ['new', 'old'], hasApproval: true },
    ]);
    expect((await oldClient.types({ type: 'refund' })).types).toMatchObject([{ open: refunds.length }]);
  },
);
