/** The classes of the errors that real clients throw, against local servers. */
import { GetCallerIdentityCommand, STSClient } from '@aws-sdk/client-sts';
import axios from 'axios';
import got from 'got';
import { once } from 'node:events';
import { createServer } from 'node:http';
import OpenAI from 'openai';
import pg from 'pg';
import Stripe from 'stripe';
import { afterAll, describe, expect, test } from 'vitest';
import { classify } from '../../src/values/errors/classify.ts';
import { freePort } from '../support/free-port.ts';
import { startPostgres } from '../values/support/postgres.ts';

const host = '127.0.0.1';
const urlOf = (port) => `http://${host}:${port}`;
const classOf = (request) => request.then(() => 'no error', classify);
/** Only a server that never replies gets a short time limit. */
const LONG_MS = 280_000;

async function serving(respond) {
  const server = createServer(respond).listen(0, host);
  await once(server, 'listening');
  const close = () => {
    server.closeAllConnections();
    server.close();
  };
  return { port: server.address().port, [Symbol.dispose]: close };
}

const replying =
  (status, body = '{"error":{"message":"no"}}') =>
  (_, response) =>
    response.writeHead(status).end(body);
const awsError = (code) =>
  `<ErrorResponse><Error><Code>${code}</Code><Message>no</Message></Error></ErrorResponse>`;

const clients = {
  async fetch(port, timeout) {
    const { status } = await fetch(urlOf(port), { signal: AbortSignal.timeout(timeout) });
    throw Object.assign(new Error('no'), { status });
  },
  axios: (port, timeout) => axios.post(urlOf(port), {}, { timeout, proxy: false }),
  'axios with a signal': (port, timeout) =>
    axios.post(urlOf(port), {}, { signal: AbortSignal.timeout(timeout), proxy: false }),
  got: (port, timeout) => got.post(urlOf(port), { timeout: { request: timeout }, retry: { limit: 0 } }),
  aws: (port, requestTimeout) =>
    new STSClient({
      endpoint: urlOf(port),
      region: 'local',
      credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
      defaultsMode: 'standard',
      maxAttempts: 1,
      requestHandler: { requestTimeout, connectionTimeout: LONG_MS, throwOnRequestTimeout: true },
    }).send(new GetCallerIdentityCommand()),
  stripe: (port, timeout) =>
    new Stripe('test', {
      host,
      port,
      protocol: 'http',
      timeout,
      maxNetworkRetries: 0,
      telemetry: false,
    }).customers.create(),
  openai: (port, timeout) =>
    new OpenAI({ apiKey: 'test', baseURL: urlOf(port), timeout, maxRetries: 0 }).models.list(),
};

describe.each(Object.entries(clients))('%s', (name, request) => {
  test.each([
    [400, 'invalidRequest'],
    [402, 'invalidRequest'],
    [401, 'other'],
    [409, 'other'],
    [429, 'notReached'],
    [500, 'other'],
    [503, 'unavailable'],
    [504, 'outcomeUnknown'],
  ])('HTTP %i is %s', async (status, expected) => {
    using server = await serving(replying(status, name === 'aws' ? awsError('Refused') : undefined));
    expect(await classOf(request(server.port, LONG_MS))).toBe(expected);
  });

  test('a refused connection was not reached', async () => {
    expect(await classOf(request(await freePort(), LONG_MS))).toBe('notReached');
  });

  test.each([
    ['a reset connection', ({ socket }) => socket.resetAndDestroy(), LONG_MS],
    ['a closed connection', ({ socket }) => socket.end(), LONG_MS],
    ['a timeout', () => undefined, 100],
  ])('%s has an unknown outcome', async (_, respond, timeout) => {
    using server = await serving(respond);
    expect(await classOf(request(server.port, timeout))).toBe('outcomeUnknown');
  });
});

test("AWS's throttling with HTTP 400 was not reached", async () => {
  using server = await serving(replying(400, awsError('Throttling')));
  expect(await classOf(clients.aws(server.port, LONG_MS))).toBe('notReached');
});

test('a name lookup that got gives up was not reached', async () => {
  const options = { dnsLookup: () => undefined, timeout: { lookup: 10 }, retry: { limit: 0 } };
  expect(await classOf(got('http://localhost', options))).toBe('notReached');
});

const postgres = await startPostgres();
afterAll(() => postgres?.stop());

describe('pg', () => {
  test.skipIf(postgres === null).each([
    ['select 1 / 0', 'invalidRequest'],
    ['create temp table t (id int primary key); insert into t values (1), (1)', 'invalidRequest'],
    ['select * from missing', 'other'],
  ])('%s is %s', async (query, expected) => {
    const pool = new pg.Pool({ connectionString: postgres?.url });
    expect(await classOf(pool.query(query).finally(() => pool.end()))).toBe(expected);
  });

  test('a refused connection was not reached', async () => {
    expect(await classOf(new pg.Client({ host, port: await freePort() }).connect())).toBe('notReached');
  });
});
