/** The client that connects at its first use, on a real server. */
import { connect } from 'nats';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { defineActor, lazyFleet, type ConnectOptions, type Fleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withFleets } from '../support/fleets.ts';
import { freePort } from '../support/free-port.ts';
import { startRawServer } from '../support/raw-server.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const server = await startRawServer(
  'jetstream { store_dir: "$FOLDER/js" }\nauthorization { token: "right" }\nmax_payload: 131072',
);
afterAll(() => server.stop());
const { join, freshName } = withFleets(() => server);
const nowhere = `nats://127.0.0.1:${await freePort()}`;

const list = defineActor('list', {
  state: () => ({ lengths: [] as number[] }),
  methods: { add: ({ state }, text: string) => state.lengths.push(text.length) },
});

async function startFleet(fleet = freshName()): Promise<string> {
  const settings = { entryBytesMax: 65_536, payloadBytesMax: 32_768, valueBytesMax: 1_000_000 };
  await join({ id: 'ada', fleet, token: 'right', log: silentLog, settings, tasks: [list.handle()] });
  return fleet;
}

/** A client whose dials are counted, and go to the address that `link` has at the time. */
function watched(options: ConnectOptions = {}): { fleet: Fleet; link: { url: string; dials: number } } {
  const link = { url: server.url, dials: 0 };
  const fleet = lazyFleet({
    token: 'right',
    log: silentLog,
    timeoutMs: PATIENCE_MS,
    connect: (given) => {
      link.dials += 1;
      return connect({ ...given, servers: link.url });
    },
    ...options,
  });
  onTestFinished(() => fleet.close());
  return { fleet, link };
}

test('it connects once, at the first call, and keeps the order and the size limit of the first calls', async () => {
  const name = freshName();
  const { fleet, link } = watched({ fleet: name });
  const actor = fleet.actor(list, 'a');
  await startFleet(name);
  expect(link.dials).toBe(0);
  // The first is above this broker's limit for one message.
  const lengths = [200_000, 1, 2];
  await Promise.all([fleet.status(), ...lengths.map((length) => actor.call('add', 'x'.repeat(length)))]);
  expect([await actor.state(), link.dials]).toEqual([{ lengths }, 1]);
});

test('a call fails with the reason while NATS is away, and one that waits goes on when it is back', async () => {
  const hasty = lazyFleet({ servers: nowhere, log: silentLog, timeoutMs: 50 });
  onTestFinished(() => hasty.close());
  await expect(hasty.submit({ type: 'scan' })).rejects.toMatchObject({
    code: 'NO_NATS',
    message: expect.stringContaining('was not applied'),
  });

  const { fleet, link } = watched({ fleet: await startFleet() });
  link.url = nowhere;
  const count = fleet.actor(list, 'a').call('add', 'x');
  await until(() => link.dials >= 2);
  link.url = server.url;
  expect(await count).toBe(1);
});

test('a listener alone connects it, also after a failure', async () => {
  const name = await startFleet();
  const { fleet, link } = watched({ fleet: name });
  link.url = nowhere;
  let heard = 0;
  fleet.onEvent('task.submitted', () => void (heard += 1));
  await until(() => link.dials >= 1);
  link.url = server.url;
  const other = watched({ fleet: name }).fleet;
  await expect.poll(() => other.submit({ type: 'scan' }).then(() => heard)).toBeGreaterThan(0);
});

test('bad options throw at once, and refused credentials at the first call', async () => {
  expect(() => lazyFleet({ server: nowhere } as never)).toThrow('servers');
  const { fleet } = watched({ token: 'wrong' });
  await expect(fleet.status()).rejects.toMatchObject({ code: 'FORBIDDEN' });
  await expect(fleet.status()).rejects.toMatchObject({ code: 'FORBIDDEN' });
});

test('closing ends the calls that wait, and a connection that opens later', async () => {
  const opening = connect({ servers: server.url, token: 'right' });
  let release!: () => void;
  let isDialling = false;
  const held = new Promise<void>((resolve) => (release = resolve));
  const { fleet } = watched({
    connect: () => {
      isDialling = true;
      return held.then(() => opening);
    },
  });
  const refused = expect(fleet.status()).rejects.toMatchObject({ code: 'CLOSED' });
  await until(() => isDialling);
  await fleet.close();
  await refused;
  release();
  await (await opening).closed();

  const unused = watched();
  await unused.fleet.close();
  await expect(unused.fleet.status()).rejects.toMatchObject({ code: 'CLOSED' });
  expect(unused.link.dials).toBe(0);
});
