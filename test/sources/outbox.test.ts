/** The outbox of docs/guides/streams.md, as it is printed, between a real PostgreSQL and a real nats-server. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { z } from 'zod';
import { defineWorkflow } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { folderWith } from '../ai/support/packages.ts';
import { blocksByHeading, recipesOf, textOf } from '../support/docs.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { startPostgres } from '../values/support/postgres.ts';

const [GUIDE, HEADING] = ['docs/guides/streams.md', 'An outbox in PostgreSQL'];
const fleets = withFleets(withServer());
const folder = await folderWith('pg@8.23.1');
const database = folder && (await startPostgres());
const pool =
  database && new (createRequire(join(folder, 'index.js'))('pg').Pool)({ connectionString: database.url });
const order = defineWorkflow('order', { payload: z.number() });
let fleet;

beforeEach(async ({ skip }) => {
  skip(database === null);
  await pool.query(`drop table if exists outbox; ${blocksByHeading(textOf(GUIDE), 'sql').get(HEADING)[0]}`);
  const tasks = [order.handle(() => null)];
  ({ fleet } = await fleets.join({ fleet: fleets.freshName(), id: 'ada', log: silentLog, tasks }));
});
afterAll(async () => {
  await pool?.end();
  await database?.stop();
});

const relay = (scope = {}) => recipesOf(GUIDE)(HEADING, { pool, fleet, order, ...scope }, 'relay()');
const insert = (payload, client = pool) =>
  client.query('insert into outbox (payload) values ($1)', [JSON.stringify(payload)]);
const rows = async () => (await pool.query('select payload, refusal from outbox')).rows;
const submitted = async () => (await fleet.tasks()).tasks.map(({ payload }) => payload).sort((a, b) => a - b);

test('a crash before the delete, and two relays at once, submit each row once', async () => {
  for (const payload of [1, 2, 3]) await insert(payload);
  const query = (text) => (text.startsWith('select') ? pool.query(text) : Promise.reject(new Error('crash')));
  await expect(relay({ pool: { query } })).rejects.toThrow('crash');
  await fleet.handle((await fleet.tasks()).tasks[0].id).result();
  await Promise.all([relay(), relay()]);
  expect([await submitted(), await rows()]).toEqual([[1, 2, 3], []]);
});

test('a transaction that commits late is submitted, and one that rolls back is not', async () => {
  const client = await pool.connect();
  for (const [end, payload] of [
    ['commit', 10],
    ['rollback', 20],
  ] as const) {
    await client.query('begin');
    await insert(payload, client);
    await insert(payload + 1);
    await relay();
    await client.query(end);
    await relay();
  }
  client.release();
  expect(await submitted()).toEqual([10, 11, 21]);
});

test('a refused row is set aside until it is corrected', async () => {
  for (const payload of ['one', 2]) await insert(payload);
  expect([await relay(), await relay()]).toEqual([2, 0]);
  expect(await rows()).toEqual([{ payload: 'one', refusal: expect.stringContaining('payload') }]);
  await pool.query(`update outbox set payload = '1', refusal = null`);
  await relay();
  expect(await submitted()).toEqual([1, 2]);
});

test('a row stays while the fleet cannot be reached', async () => {
  await insert(1);
  const closed = await fleets.client((await fleet.status()).fleet);
  await closed.close();
  await expect(relay({ fleet: closed })).rejects.toMatchObject({ code: 'CLOSED' });
  expect(await rows()).toEqual([{ payload: 1, refusal: null }]);
});

test('a serial number that is used again gets its own task', async () => {
  for (const payload of [1, 2]) {
    await pool.query('truncate outbox restart identity');
    await insert(payload);
    await relay();
  }
  expect(await submitted()).toEqual([1, 2]);
});
