/** Real processes of the previous release, which knows no keys, meet a sealed ledger. */
import { expect, test } from 'vitest';
import { verifyLedger } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { OLD } from '../sealing/support.ts';
import { managerOf } from '../support/backups.ts';
import { conclave } from '../support/command.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { release } from './support/mixed-fleet.ts';

const server = withServer();
const { join, freshName } = withFleets(server);

test.skipIf(release === null).each([
  ['entries', {}],
  ['snapshots', { snapshotEntries: 2, snapshotLookMs: 100, ledgerKeptMs: 0 }],
])('it takes sealed %s for those of a newer release, and changes nothing', async (kind, settings) => {
  const [fleet, servers] = [freshName(), server().url];
  const options = { fleet, encryptionKeys: OLD, settings, log: silentLog };
  const first = await join({ ...options, id: 'ada', tasks: { double: ({ payload }) => 2 * payload } });
  const task = await first.fleet.submit({ type: 'double', payload: 21 });
  await task.result();
  const manager = await managerOf(servers);
  const streams = async () =>
    (await Array.fromAsync(manager.list()))
      .filter(({ config }) => config.name.includes(fleet))
      .map(({ config, state }) => [config.name, state.first_seq, state.last_seq, state.messages]);
  const firstEntry = async () => (await streams()).find(([name]) => name === `CONCLAVE_${fleet}`)[1];
  if (kind === 'snapshots')
    await expect
      .poll(async () => {
        await first.fleet.submit({ type: 'double', payload: 1 });
        return firstEntry();
      })
      .toBeGreaterThan(1);
  const expectRefusal = async (...words: string[]) => {
    const { exitCode, stdout, stderr } = await conclave([...words, '--servers', servers, '--fleet', fleet], {
      program: release.command,
    });
    expect([words, exitCode > 0, stdout + stderr]).toEqual([
      words,
      true,
      expect.stringContaining('was written by a newer release'),
    ]);
  };
  const agent = ['agent', '--id', 'old', '--no-handlers'];
  await expectRefusal(...agent);
  expect(await first.fleet.status()).toMatchObject({ leader: 'ada', term: 1 });

  await first.leave();
  const before = await streams();
  await expectRefusal(...agent);
  await expectRefusal('verify');
  expect(await streams()).toEqual(before);
  const second = await join({ ...options, id: 'bob' });
  expect(await second.fleet.task(task.id)).toMatchObject({ result: 42 });
  expect(await verifyLedger({ servers, fleet, encryptionKeys: OLD })).toMatchObject({ problems: [] });
});
