/** The durability of acknowledgements on a real server, as the status and the log report it. */
import { connect } from 'nats';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Log } from '../../src/runtime/messaging/log.ts';
import { subjectsOf } from '../../src/wire/subjects.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { startTcpProxy, type TcpProxy } from '../support/tcp-proxy.ts';
import { PATIENCE_MS } from '../support/until.ts';

const server = withServer();
let proxy: TcpProxy | undefined;
let said: string[];

beforeEach(() => {
  said = [];
});
afterEach(async () => {
  await proxy?.stop();
  proxy = undefined;
});
// Its agents leave before the proxy goes.
const { join, client, freshName } = withFleets(server);

/** Collects warnings, apart from the one that every new fleet gets. */
function listening(): Log {
  const quiet = (): void => undefined;
  const hear = (_: object, message: string): void => {
    if (!message.startsWith('created an empty ledger')) said.push(message);
  };
  return { debug: quiet, info: quiet, warn: hear, error: hear };
}

test('reports the durability that the server discloses, and the rest as unknown', async () => {
  const fleet = freshName();
  await join({ fleet, id: 'ada', log: listening() });
  expect((await (await client(fleet)).status()).durability).toEqual({
    word: 'unknown',
    meaning: 'stored by one server; possibly not yet on disk',
    reasons: ['it is unknown whether the server writes to disk before it acknowledges'],
    version: server().version,
    replicas: 1,
    storage: 'file',
    fsync: 'unknown',
    fsyncSource: null,
  });
  expect(said).toEqual([]);
});

test('durability asserted by an operator is labelled as asserted', async () => {
  const fleet = freshName();
  await join({ fleet, id: 'ada', fsync: 'always', log: listening() });
  expect((await (await client(fleet)).status()).durability).toMatchObject({
    word: 'durable',
    meaning: expect.stringContaining('according to the configuration'),
    fsync: 'always',
    fsyncSource: 'asserted',
  });
  expect(said).toEqual([]);
});

test('a server that delays fsync is prominently reported as a risk', async () => {
  const fleet = freshName();
  await join({ fleet, id: 'ada', fsync: 'lazy', log: listening() });
  expect((await (await client(fleet)).status()).durability).toMatchObject({
    word: 'at_risk',
    reasons: [expect.stringContaining('a power cut loses entries')],
    fsync: 'lazy',
  });
  expect(said).toEqual([expect.stringContaining('may lose acknowledged entries')]);
});

test('an older server is prominently reported as a risk', async () => {
  const older = (frame: Buffer): Buffer => {
    if (!frame.toString('latin1', 0, 5).startsWith('INFO ')) return frame;
    return Buffer.from(frame.toString().replace(/"version":"[^"]+"/, '"version":"2.12.1"'));
  };
  proxy = await startTcpProxy(server(), { edit: older });
  const fleet = freshName();
  await join({ fleet, id: 'ada', servers: proxy.url, fsync: 'always', log: listening() });
  expect((await (await client(fleet)).status()).durability).toMatchObject({
    word: 'at_risk',
    reasons: ['nats-server 2.12.1 may lose acknowledged entries'],
    version: '2.12.1',
  });
  expect(said).toEqual([expect.stringContaining('use 2.15.4 or newer (in 2.14: 2.14.11 or newer)')]);
});

test('the status and log name a stream field changed at runtime, until it is fixed', async () => {
  const fleet = freshName();
  await join({ fleet, id: 'ada', fsync: 'always', settings: { snapshotLookMs: 50 }, log: listening() });
  const asking = await client(fleet);
  const nc = await connect({ servers: server().url });
  const { streams } = await nc.jetstreamManager();
  const wrong = 'max_age is 3600000000000 and must be 0';
  await streams.update(subjectsOf(fleet).stream, { max_age: 3_600e9 });
  await vi.waitFor(
    async () =>
      expect((await asking.status()).durability).toMatchObject({
        word: 'at_risk',
        reasons: [expect.stringContaining(wrong)],
      }),
    PATIENCE_MS,
  );
  // The status and this warning come from separate requests to the server.
  const warnings = () => said.filter((line) => !line.startsWith('the fleet is degraded'));
  await vi.waitFor(() => expect(warnings()).not.toEqual([]), PATIENCE_MS);
  await streams.update(subjectsOf(fleet).stream, { max_age: 0 });
  await vi.waitFor(async () => expect((await asking.status()).durability.word).toBe('durable'), PATIENCE_MS);
  await nc.close();
  expect(said).toContainEqual(expect.stringContaining(wrong));
  expect(warnings()).toHaveLength(1);
});
