/** The leader copies the mark of a restore from the ledger's stream into the history, once, and as soon as the format allows. */
import { expect, test } from 'vitest';
import { withRestoreMark } from '../../src/nats/streams/restore-mark.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { readEventHistory } from '../../src/sdk/ledger/replay-entries.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const server = withServer();
const { join, stranger, freshName } = withFleets(server);
const times = { at: Date.parse('2026-03-01T18:36:00Z'), backupAt: Date.parse('2026-03-01T03:00:00Z') };
const rowOf = (by) =>
  `the fleet was restored from a backup: requested by ${by}; backup of 2026-03-01 03:00:00Z, restored 2026-03-01 18:36:00Z`;

async function fleetOf() {
  const fleet = freshName();
  const stream = `CONCLAVE_${fleet}`;
  const { streams } = await (await stranger()).jetstreamManager({ timeout: PATIENCE_MS });
  const start = (id, settings = {}) =>
    join({
      fleet,
      id,
      log: silentLog,
      tasks: { echo: () => null },
      settings: { snapshotLookMs: 50, leaveGraceMs: 200, formatDelayMs: 3_600_000, ...settings },
    });
  const mark = async (fields) => {
    const { config } = await streams.info(stream);
    await streams.update(stream, withRestoreMark(config, { ...times, ...fields }));
  };
  const rows = async () => {
    const options = { servers: server().url, fleet, timeoutMs: PATIENCE_MS };
    const { items } = await readEventHistory(options, { kinds: ['fleet.restored'] });
    return items.map(({ line }) => `${line.text}: ${line.detail}`);
  };
  const info = async () => (await streams.info(stream)).state;
  /** A purge follows several polls of the stream, so by then the leader has seen the mark. */
  const purge = async (agent) => {
    const { last_seq: last } = await info();
    await until(async () => {
      await (await agent.fleet.submit({ type: 'echo' })).result();
      return (await info()).first_seq > last;
    });
  };
  return { start, mark, rows, purge };
}

const purging = { snapshotEntries: 10, ledgerKeptMs: 0 };

test('each restore has one row, across leaders, snapshots and purges', async () => {
  const { start, mark, rows, purge } = await fleetOf();
  await (await start('ada')).leave();
  await mark({ id: 'first', by: 'olga' });
  const ada = await start('ada', purging);
  await until(async () => (await rows()).length > 0);
  await purge(ada);
  await ada.leave();

  // This leader has only a snapshot to tell it of the first restore.
  const bob = await start('bob', purging);
  await purge(bob);
  expect(await rows()).toEqual([rowOf('olga')]);
  await mark({ id: 'second', by: 'grace' });
  await until(async () => (await rows()).length > 1);
  await purge(bob);
  expect(await rows()).toEqual([rowOf('olga'), rowOf('grace')]);
});

test('a mark that was edited by hand is recorded once, within bounds', async () => {
  const { start, mark, rows, purge } = await fleetOf();
  const ada = await start('ada', purging);
  await mark({ id: 'i'.repeat(5_000), by: 'b'.repeat(5_000), at: Number.MAX_SAFE_INTEGER });
  await until(async () => (await rows()).length > 0);
  await purge(ada);
  expect(await rows()).toEqual([expect.stringMatching(/by b{254}…; .* restored 9007199254740991$/)]);
});
