/** A real fleet of the previous release that `formatMax` holds below the lowest format in which this release decides. */
import { expect, test } from 'vitest';
import { FORMAT_FLOOR, FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import { joinFleet, verifyLedger } from '../../src/index.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { held, mixedFleet, old, previous, release, upgraded } from './support/mixed-fleet.ts';

const server = withServer();
const refusal = { code: 'CONFLICT', message: expect.stringContaining(`needs format ${FORMAT_FLOOR}`) };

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
