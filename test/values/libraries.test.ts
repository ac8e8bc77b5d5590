/**
 * Real results and errors of common libraries, from a real PostgreSQL and a real HTTP server. A workflow must read of each what the same
 * code reads without Conclave, in its first run and in a replay. No credential may reach the ledger.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { decodeEntry } from '../../src/wire/encoding/entry.ts';
import { folderWith } from '../ai/support/packages.ts';
import { MINUTE, stage } from '../simulation/support/workflow-stage.ts';
import { storedTextsIn } from './support/observe.ts';
import { startPostgres } from './support/postgres.ts';

const folder = await folderWith(
  ...[
    'postgres@4.4.0',
    'pg@8.23.1',
    'knex@3.3.0',
    'kysely@0.29.10',
    'drizzle-orm@0.45.4',
    'sequelize@6.37.8',
  ],
  ...['axios@1.23.0', 'got@16.4.0', 'decimal.js@10.6.0', 'luxon@3.7.2', 'dayjs@1.11.23'],
  ...['ky@2.3.0', '@octokit/request@10.0.20'],
);
const load = (name) => createRequire(join(folder, 'package.json'))(name);
/** The password of every connection, and the field in which postgres.js has the key that cancels queries. */
const secrets = ['swordfish', 'secret'];
beforeEach(({ skip }) => skip(folder === null));

/** `give` is the step, and `read` gets what it returns or throws. */
async function expectInWorkflow(give, read, expected) {
  const seen = [];
  const type = defineWorkflow('work', { steps: { retries: 0 } });
  const { fleet, world } = await stage([
    type.handle(async (_, { step, sleep }) => {
      seen.push(read(await step('call', give).catch((error: unknown) => error)));
      await sleep('replay', MINUTE);
    }),
  ]);
  await (await fleet.submit(type)).result();
  expect(seen).toEqual([expected, expected]);
  const entries = world.ledger('default').entries.map(({ data }) => decodeEntry(data));
  for (const secret of secrets) expect(storedTextsIn(entries, secret)).toEqual([]);
}

async function expectResult(pending, read, expected) {
  const result = await pending;
  expect(read(result)).toEqual(expected);
  await expectInWorkflow(() => result, read, expected);
}

async function expectError(call, read, expected) {
  const error = await Promise.resolve()
    .then(call)
    .then(
      () => expect.unreachable(),
      (thrown: unknown) => thrown as Error,
    );
  expect(read(error)).toEqual(expected);
  await expectInWorkflow(() => Promise.reject(error), read, expected);
}

describe('databases', () => {
  const item = { id: 1, stock: 0, at: new Date(0), photo: Buffer.from('hi') };
  const RESERVE = 'update items set stock = stock - 1 where stock > 0';
  const DUPLICATE = 'insert into items (id) values (1)';
  let database, sql, pool;

  beforeAll(async () => {
    database = folder && (await startPostgres());
    if (database === null) return;
    const postgres = load('postgres');
    sql = (postgres.default ?? postgres)(database.url, { max: 1 });
    pool = new (load('pg').Pool)({ connectionString: database.url });
    await sql`create table items (id int primary key, stock int, at timestamptz, photo bytea)`;
    await sql`insert into items values (1, 0, 'epoch', 'hi')`;
  });
  beforeEach(({ skip }) => skip(database === null));
  afterAll(async () => {
    await Promise.all([sql?.end(), pool?.end()]);
    await database?.stop();
  });

  test('postgres.js', async () => {
    const reserved = await sql.unsafe(RESERVE);
    expect(reserved.state).toHaveProperty('secret');
    await expectResult(reserved, ({ count, command, length }) => [count, command, length], [0, 'UPDATE', 0]);
    await expectResult(sql`select * from items`, (rows) => [rows.count, ...rows], [1, item]);
    await expectInWorkflow(
      () => reserved,
      ({ state }) => typeof state,
      'undefined',
    );
    await expectError(
      () => sql.unsafe(DUPLICATE),
      (error) => [error instanceof sql.PostgresError, error.code, error.constraint_name],
      [true, '23505', 'items_pkey'],
    );
  });

  test('pg', async () => {
    await expectResult(
      pool.query('select * from items'),
      ({ rowCount, rows, fields }) => [rowCount, rows, fields[0].name],
      [1, [item], 'id'],
    );
    await expectError(
      () => pool.query(DUPLICATE),
      (error) => [error instanceof load('pg').DatabaseError, error.code],
      [true, '23505'],
    );
  });

  test('Knex', async ({ onTestFinished }) => {
    const knex = load('knex')({ client: 'pg', connection: database.url });
    onTestFinished(() => knex.destroy());
    await expectResult(knex('items'), (rows) => rows, [item]);
    await expectResult(knex.raw(RESERVE), ({ rowCount }) => rowCount, 0);
    await expectError(
      () => knex('items').insert({ id: 1 }),
      ({ constraint }) => constraint,
      'items_pkey',
    );
  });

  test('Kysely', async () => {
    const { Kysely, NoResultError, PostgresDialect } = load('kysely');
    const db = new Kysely({ dialect: new PostgresDialect({ pool }) });
    await expectResult(
      db.updateTable('items').set({ stock: 0 }).execute(),
      ([{ numUpdatedRows }]) => numUpdatedRows,
      1n,
    );
    await expectError(
      () => db.selectFrom('items').selectAll().where('id', '=', 2).executeTakeFirstOrThrow(),
      (error) => error instanceof NoResultError,
      true,
    );
  });

  test('Drizzle', async () => {
    const { integer, pgTable, timestamp } = load('drizzle-orm/pg-core');
    const items = pgTable('items', { id: integer(), at: timestamp({ withTimezone: true }) });
    const db = load('drizzle-orm/node-postgres').drizzle(pool);
    await expectResult(db.select().from(items), (rows) => rows, [{ id: 1, at: item.at }]);
    await expectResult(db.update(items).set({ id: 1 }), ({ rowCount }) => rowCount, 1);
    await expectError(
      () => db.insert(items).values({ id: 1 }),
      ({ cause }) => cause.code,
      '23505',
    );
  });

  test('Sequelize', async ({ onTestFinished }) => {
    const { DataTypes, Sequelize, UniqueConstraintError } = load('sequelize');
    const db = new Sequelize(database.url, { logging: false });
    onTestFinished(() => db.close());
    const Item = db.define('item', { stock: DataTypes.INTEGER, at: DataTypes.DATE }, { timestamps: false });
    // A model has `toJSON`, so its date becomes text. A raw row keeps it.
    await expectResult(Item.findByPk(1), ({ stock, at }) => [stock, new Date(at)], [0, item.at]);
    await expectResult(Item.findByPk(1, { raw: true }), ({ at }) => at, item.at);
    await expectError(
      () => Item.create({ id: 1 }),
      (error) => [error instanceof UniqueConstraintError, error.errors[0].path, error.parent.code],
      [true, 'id', '23505'],
    );
  });
});

describe('HTTP clients', () => {
  const headers = { authorization: 'Bearer swordfish' };
  const server = createServer((request, response) => {
    if (request.url.startsWith('/reset')) request.socket.destroy();
    else
      response
        .writeHead(Number(request.url.slice(1, 4)), {
          'content-type': 'application/json',
          'retry-after': '7',
        })
        .end('{"id":1}');
  });
  const url = (path) => `http://127.0.0.1:${server.address().port}/${path}`;
  beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
  afterAll(() => server.close().closeAllConnections());

  test('fetch', async () => {
    await expectResult(
      fetch(url(429), { headers }),
      (reply) => [reply.ok, reply.status, reply.headers.get('retry-after')],
      [false, 429, '7'],
    );
    await expectError(
      () => fetch(url('reset'), { headers }),
      (error) => [error instanceof TypeError, error.cause.code],
      [true, 'UND_ERR_SOCKET'],
    );
  });

  test('axios', async () => {
    const axios = load('axios');
    const get = (path) => axios.get(url(path), { headers, proxy: false });
    const read = (reply) => [reply.status, reply.data, reply.headers['retry-after']];
    await expectResult(get(200), read, [200, { id: 1 }, '7']);
    await expectError(
      () => get(429),
      (error) => [axios.isAxiosError(error), ...read(error.response)],
      [true, 429, { id: 1 }, '7'],
    );
  });

  test('got', async () => {
    const { default: got, HTTPError } = load('got');
    const get = (path) => got(url(path), { headers, retry: { limit: 0 } });
    await expectResult(get(200).json(), (body) => body, { id: 1 });
    // Its response is a stream, which is left out whole.
    const response = await get(200);
    await expect(
      expectInWorkflow(
        () => response,
        ({ body }) => body,
      ),
    ).rejects.toThrow('is not stored');
    await expectError(
      () => get(429),
      (error) => [error instanceof HTTPError, error.response.statusCode, error.response.body],
      [true, 429, '{"id":1}'],
    );
  });

  const importing = (name) => import(join(folder, 'node_modules', name));
  const clients = {
    got: (address) => load('got').default(address, { retry: { limit: 0 } }),
    ky: (address) => load('ky').default(address, { retry: 0 }),
    Octokit: async (address) =>
      (await importing('@octokit/request/dist-bundle/index.js')).request(`GET ${address}`),
    axios: (address) => load('axios').get(address, { proxy: false }),
    async fetch(address) {
      const response = await fetch(address);
      throw new Error(`${response.url} has failed`, { cause: response });
    },
    'fetch of a relative address': (address) => fetch(new URL(address).search),
  };
  test.each(Object.keys(clients))('%s leaves no value of a query in the ledger', async (name) => {
    for (const path of [503, 'reset'])
      await expectError(
        () => clients[name](url(`${path}?key=swordfish&sig=swordfish`)),
        (error) => error instanceof Error,
        true,
      );
  });
});

describe('decimals and dates come back as their JSON, and still compare in an error', () => {
  const EPOCH = '1970-01-01T00:00:00.000Z';
  test.each([
    ['decimal.js', (Decimal) => new Decimal('0.1').plus('0.2'), '0.3'],
    ['luxon', ({ DateTime }) => DateTime.fromMillis(0, { zone: 'utc' }), EPOCH],
    ['dayjs', (dayjs) => dayjs(0), EPOCH],
  ])('%s', async (name, make, json) => {
    const limit = make(load(name));
    await expectInWorkflow(
      () => limit,
      (result) => result,
      json,
    );
    await expectError(
      () => Promise.reject(Object.assign(new Error('over'), { limit })),
      (error) => [error.limit < 1, error.limit.toJSON()],
      [true, json],
    );
  });
});
