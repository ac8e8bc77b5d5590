/** A missing ledger is not a new fleet: its agents wait for it, and keep others from creating one. */
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { connectFleet } from '../../src/index.ts';
import { openNatsPorts } from '../../src/nats/ports.ts';
import { holdCreation } from '../../src/nats/streams/creation-hold.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { joinOnServer } from '../../src/sdk/join.ts';
import { cleanUp, cleanUpAfterAll } from '../support/clean-up.ts';
import { freePort } from '../support/free-port.ts';
import { managed, serverWith } from '../support/limited-account.ts';
import { purse, purseAgent, recordingLog, temporaryFolder } from '../support/lost-ledger.ts';
import { startPermittedServer } from '../support/permitted-server.ts';
import { startRawServer, type RawServer } from '../support/raw-server.ts';
import { until } from '../support/until.ts';

cleanUpAfterAll();

const LEDGER = 'CONCLAVE_default';
const plainServer = async () => (await serverWith('jetstream { store_dir: "$FOLDER/js" }')).url;
const deleteLedger = (url: string) => managed({ servers: [url] }, ({ streams }) => streams.delete(LEDGER));
const streamsOn = (url: string) => managed({ servers: [url] }, ({ streams }) => streams.names().next());

test.concurrent.each([
  ['a wrong encryption key', 'data', 'b'],
  ['an empty folder', 'other', 'a'],
])(
  'after a restart of NATS with %s, agents wait, and go on with their data',
  async (_, wrongFolder, wrongKey) => {
    const [root, port] = [temporaryFolder(), await freePort()];
    let server: RawServer | undefined;
    cleanUp(() => server?.stop());
    const restart = async (folder: string, key: string): Promise<void> => {
      await server?.stop();
      server = await startRawServer(
        `listen: "127.0.0.1:${port}"\njetstream { store_dir: "${root}/${folder}", sync_interval: always, key: "${key.repeat(32)}" }`,
      );
    };
    await restart('data', 'a');
    const servers = `nats://127.0.0.1:${port}`;
    const [first, second] = [recordingLog(), recordingLog()];
    const ada = await purseAgent({ servers, id: 'ada', log: first.log });
    const alice = ada.fleet.actor(purse, 'alice');
    await alice.call('deposit', 500);

    await restart(wrongFolder, wrongKey);
    await until(() => first.has(/the ledger is missing.*waits for it.*encryption key/));
    const joining = purseAgent({ servers, id: 'bob', log: second.log });
    await until(() => second.has(/agent ada has worked with this fleet's ledger, and waits for it/));
    expect(await streamsOn(servers)).toEqual([]);
    await expect(alice.call('deposit', 0, { timeoutMs: 1_000 })).rejects.toMatchObject({ isRetryable: true });

    await restart('data', 'a');
    await joining;
    expect(await alice.call('deposit', 1)).toBe(501);
  },
);

test.concurrent('a waiting agent outlasts its patience, tells clients why, and ends when another ledger appears', async () => {
  const servers = await plainServer();
  const { log, has } = recordingLog();
  const ada = await purseAgent({ servers, id: 'ada', log, settings: { snapshotLookMs: 200 } });
  let hasEnded = false;
  ada.ended.catch(() => (hasEnded = true));
  await deleteLedger(servers);
  await until(() => has(/the ledger is missing/));
  // Twice the time after which a ledger that is too short ends the agent.
  await pause(6_000);
  expect(hasEnded).toBe(false);
  const client = await connectFleet({ servers, log: silentLog });
  cleanUp(() => client.close());
  const said = () => client.status().then(({ reasons }) => reasons.join(), String);
  await until(async () =>
    /is missing, and entry \d+ was in it; this process waits for it/.test(await said()),
  );

  // `conclave up` starts a new fleet whoever waits, and without a warning.
  const local = recordingLog();
  const options = { servers, id: 'local', handleSignals: false, log: local.log };
  const joining = joinOnServer(options, { isLocal: true });
  await expect(ada.ended).rejects.toMatchObject({ code: 'LEDGER_BROKEN' });
  await (await joining).leave();
  expect(local.has(/created an empty ledger/)).toBe(false);
});

test.concurrent('an electable agent that has never read the ledger waits too', async () => {
  const servers = await plainServer();
  const settings = { standbysMax: 1 };
  const standbys = [
    await purseAgent({ servers, id: 'ada', priority: 9, settings }),
    await purseAgent({ servers, id: 'bob', priority: 5, settings }),
  ];
  const { log, has } = recordingLog();
  await purseAgent({ servers, id: 'cas', log, settings });
  await deleteLedger(servers);
  await Promise.all(standbys.map((agent) => agent.leave().catch(() => undefined)));
  await until(() => has(/there is no stream CONCLAVE_default, and this process has worked with it/));
  expect(await streamsOn(servers)).not.toContain(LEDGER);
});

test.concurrent('the roles of agents allow the question and the answer', async () => {
  const server = await startPermittedServer('default', { 'electable-agent': ['ada', 'bob'] });
  cleanUp(() => server.stop());
  const joining = (id: string, more = {}) =>
    purseAgent({ ...server.login(id), id, arePrefixesPinned: true, ...more });
  const ada = await joining('ada');
  const root = await openNatsPorts({
    ...server.login('root'),
    fleet: 'default',
    role: 'test',
    id: 'root',
    log: silentLog,
  });
  cleanUp(() => root.close());
  const deletion = { subject: `$JS.API.STREAM.DELETE.${LEDGER}`, data: new Uint8Array(), timeoutMs: 60_000 };
  await new Promise((resolve) => root.bus.request(deletion, resolve));
  const { log, has } = recordingLog();
  const bob = joining('bob', { log });
  await until(() => has(/agent ada has worked with this fleet's ledger/));
  expect(server.refused()).toEqual([]);
  // Once nobody remembers the fleet, it is new.
  await ada.leave();
  await bob;
  expect(has(/created an empty ledger/)).toBe(true);
});

test.concurrent('the creation of a ledger waits for the end of a hold, and is logged as a warning', async () => {
  const servers = await plainServer();
  const ports = await openNatsPorts({
    servers,
    fleet: 'default',
    role: 'test',
    id: 'holder',
    log: silentLog,
  });
  cleanUp(() => ports.close());
  const hold = holdCreation(ports.bus, { fleet: 'default', id: 'holder', reason: 'a restore is running' });
  const { log, has } = recordingLog();
  const joining = purseAgent({ servers, id: 'ada', log });
  await until(() => has(/a restore is running/));
  expect(await streamsOn(servers)).toEqual([]);
  hold.close();
  const closedAt = performance.now();
  await joining;
  // A holder that is silent for a moment, as after a reconnect, still holds.
  expect(performance.now() - closedAt).toBeGreaterThan(9_000);
  expect(has(/created an empty ledger for fleet default/)).toBe(true);
  const later = recordingLog();
  await purseAgent({ servers, id: 'bob', log: later.log });
  expect(later.has(/created an empty ledger/)).toBe(false);
});
