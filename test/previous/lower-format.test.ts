/** A real fleet of the previous release that `formatMax` holds below the lowest format in which this release decides. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FORMAT_FLOOR, FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import { joinFleet, verifyLedger } from '../../src/index.ts';
import { silentLog as log } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { patientWith } from '../support/patient-settings.ts';
import { startPermittedServer } from '../support/permitted-server.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { held, mixedFleet, old, previous, release, upgraded } from './support/mixed-fleet.ts';

const server = withServer();
const refusal = { code: 'CONFLICT', message: expect.stringMatching(/0\.9\.0.*stop/s) };

test.skipIf(release === null)(
  'it cannot be joined, and after a full stop this release raises it and finishes its work',
  async () => {
    const { address, client, oldClient, start, replace, untilFormat } = await mixedFleet({
      servers: server().url,
      fleet: 'low',
    });
    await start('a', { ...previous, formatMax: FORMAT_FLOOR - 1 });
    const run = await oldClient.submit({ type: 'waiter', payload: { wait: 'receive' } });
    await expect.poll(() => run.status()).toBe('suspended');

    for (const electable of [true, false])
      await expect(
        joinFleet({ ...address, id: 'new', electable, handleSignals: false, joinTimeoutMs: PATIENCE_MS }),
      ).rejects.toMatchObject(refusal);
    expect(await oldClient.status()).toMatchObject({ leader: 'a', format: { current: FORMAT_FLOOR - 1 } });

    await replace('a', 'SIGTERM', held);
    expect((await client.status()).format.current).toBe(FORMAT_FLOOR);
    expect(await old.verifyLedger(address)).toMatchObject({ problems: [] });
    await replace('a', 'SIGTERM', upgraded);
    await untilFormat(FORMAT_LATEST);
    await run.send({ type: 'open' });
    expect(await run.result()).toMatchObject({
      before: [previous.version, previous.version],
      after: upgraded.version,
    });
    expect(await verifyLedger(address)).toMatchObject({ problems: [], outcomes: { failed: 0 } });
  },
);

test.skipIf(release === null).each([true, false])(
  'an agent that may not read the status leaves before it runs a task (electable: %s)',
  async (electable) => {
    const users = electable
      ? { 'electable-agent': ['ada', 'cas'] }
      : { 'electable-agent': ['ada'], agent: ['cas'] };
    const guarded = await startPermittedServer('low', users, join(release.folder, 'infra/nats/permissions'));
    onTestFinished(() => guarded.stop());
    const as = (name: string) => ({ ...guarded.login(name), fleet: 'low', log, timeoutMs: PATIENCE_MS });
    const settings = patientWith({ formatMax: FORMAT_FLOOR - 1 });
    const leader = await old.joinFleet({ ...as('ada'), id: 'ada', handleSignals: false, settings });
    onTestFinished(() => leader.leave());
    const client = await old.connectFleet({ ...as('root'), inboxPrefix: '_INBOX_client.low.root' });
    onTestFinished(() => client.close());
    const task = await client.submit({ type: 'scan' });

    let runs = 0;
    const tasks = { scan: () => (runs += 1) };
    const joining = joinFleet({ ...as('cas'), id: 'cas', handleSignals: false, electable, tasks });
    await expect(joining.then(({ ended }) => ended)).rejects.toMatchObject(refusal);
    await expect.poll(() => task.status()).toBe('pending');
    expect(runs).toBe(0);
  },
);
