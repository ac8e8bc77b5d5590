/** The search for a server through which a leader answers. Two servers without a route stand for the sides of a partition. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { connect } from 'nats';
import { expect, test } from 'vitest';
import { connectFleet, joinFleet, startHttpServer } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { cleanUp, cleanUpAfterAll } from '../support/clean-up.ts';
import { root } from '../support/docs.ts';
import { patientSettings } from '../support/patient-settings.ts';
import { permissionsFolder, startPermittedServer } from '../support/permitted-server.ts';
import { startRawServer } from '../support/raw-server.ts';
import { startTcpProxy } from '../support/tcp-proxy.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

cleanUpAfterAll();
const jetstream = 'jetstream { store_dir: "$FOLDER/js" }';
const common = { log: silentLog, timeoutMs: PATIENCE_MS };
const tasks = { echo: ({ payload }) => payload };
const echo = async (fleet) => (await fleet.submit({ type: 'echo', payload: 7 })).result();

async function agentOf(options) {
  const agent = await joinFleet({
    createLedger: true,
    ...common,
    id: 'ada',
    handleSignals: false,
    settings: patientSettings,
    ...options,
  });
  cleanUp(() => agent.leave());
  return agent;
}

async function clientOf(options) {
  const fleet = await connectFleet({ ...common, ...options });
  cleanUp(() => fleet.close());
  return fleet;
}

function recordingLog() {
  const lines = [];
  const record = (_, line) => lines.push(line);
  return { lines, log: { ...silentLog, warn: record, error: record } };
}

/** `far` refuses connections until it is healed, so every process starts on `near`. */
async function proxiesTo(...both) {
  const [near, far] = await Promise.all(
    both.map(({ url }) => startTcpProxy({ port: Number(new URL(url).port) })),
  );
  for (const each of [...both, near, far]) cleanUp(() => each.stop());
  far.cut();
  return { near, far, servers: [near.url, far.url] };
}

async function twoSides(config = '') {
  const server = await startRawServer(`${jetstream}\n${config}`);
  return { server, ...(await proxiesTo(await startRawServer(jetstream), server)) };
}

test.concurrent('a client, a worker and an HTTP server move with no more permissions than their work needs', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-roles-'));
  cleanUp(() => rmSync(folder, { recursive: true }));
  cpSync(permissionsFolder, folder, { recursive: true });
  const role = join(folder, 'client.conf');
  writeFileSync(role, readFileSync(role, 'utf8').replaceAll(/^.*\.api\.(?!submit|outcomes).*\n/gm, ''));
  const users = { 'electable-agent': ['ada'], agent: ['bob'], client: ['shop'], 'http-server': ['web'] };
  const [lonely, server] = await Promise.all(
    [0, 1].map(() => startPermittedServer('default', users, folder)),
  );
  const { near, far, servers } = await proxiesTo(lonely, server);
  const leading = recordingLog();
  await agentOf({ ...server.login('ada'), log: leading.log });
  const worker = agentOf({ ...server.login('bob'), servers, id: 'bob', electable: false, tasks });
  await until(() => near.connections === 1);
  const fleet = await clientOf({
    ...server.login('shop'),
    servers,
    inboxPrefix: '_INBOX_client.default.shop',
  });
  const http = await startHttpServer({
    ...common,
    ...server.login('web'),
    servers,
    port: 0,
    inboxPrefix: '_INBOX_http.default.web',
  });
  cleanUp(() => http.close());
  far.heal();
  await worker;
  expect(await echo(fleet)).toBe(7);
  await until(async () => (await (await fetch(`${http.url}/coordination/status`)).json()).leader === 'ada');
  await until(() => near.connections === 0);
  expect([...lonely.refused(), ...server.refused()]).toEqual([]);
  expect(leading.lines).not.toContain('message refused');
});

test.concurrent('without any leader, a client stays, and asks quietly with a backoff however many calls wait', async () => {
  const { far, servers } = await twoSides();
  const { log, lines } = recordingLog();
  const fleet = await clientOf({ servers, log });
  far.heal();
  const begunAt = performance.now();
  for (let i = 0; i < 20; i += 1) echo(fleet).catch(() => undefined);
  await until(() => far.dials >= 4 && far.connections === 0);
  // The patience, and the shortest pauses. A slow machine only adds to them.
  expect(performance.now() - begunAt).toBeGreaterThan(3_000 + 1_000 + 2_000 + 4_000);
  expect(lines).toEqual([]);
});

test.concurrent('a client stays if a leader answers through both servers', async () => {
  const { near, far, server, servers } = await twoSides();
  await agentOf({ servers: server.url });
  const { log, lines } = recordingLog();
  const fleet = await clientOf({ servers, log, timeoutMs: 200 });
  await expect(echo(fleet)).rejects.toMatchObject({ code: expect.stringMatching(/NO_LEADER|TIMEOUT/) });
  await agentOf({ servers: near.url, id: 'bob' });
  far.heal();
  // The failed call may have been forgotten before a slow machine gets here.
  const forgottenAt = performance.now() + 30_000;
  await until(() => (far.dials > 0 && far.connections === 0) || performance.now() > forgottenAt);
  expect(lines).toEqual([]);
});

test.concurrent.for([0, 1_500])(
  'a client moves although large requests are stuck, with a round trip of %i ms',
  async (roundTripMs) => {
    const { near, far, server, servers } = await twoSides();
    await agentOf({ servers: server.url, tasks });
    // A server that is cut off still knows the leader's subscription, so it does not say that nobody listens.
    const silent = await connect({ servers: near.url });
    cleanUp(() => silent.close());
    const stuck = silent.subscribe('conclave.default.api.submit', { callback: () => undefined });
    await silent.flush();
    const fleet = await clientOf({ servers });
    for (const link of [near, far]) link.delay(roundTripMs / 2);
    const first = echo(fleet);
    await until(() => stuck.getReceived() > 0);
    // At the bandwidth that is assumed for an unmeasured path, these take longer than the calls wait.
    const payload = 'x'.repeat(250_000);
    const large = Array.from({ length: 8 }, () => fleet.submit({ type: 'later', payload }));
    far.heal();
    expect((await Promise.all([first, ...large]))[0]).toBe(7);
  },
);

test.concurrent('with onlyGivenServers, a client moves among the servers that it was given', async () => {
  const { far, server, servers } = await twoSides();
  await agentOf({ servers: server.url, tasks });
  const fleet = await clientOf({ servers, onlyGivenServers: true });
  far.heal();
  expect(await echo(fleet)).toBe(7);
});

test.concurrent('at a connection limit a client waits quietly, and one free connection lets it move', async () => {
  const account = (max) =>
    `accounts { A { jetstream: enabled, users: [{ user: a, password: a }], limits { max_connections: ${max} } } }\nno_auth_user: a`;
  const { far, server, servers } = await twoSides(account(5));
  await agentOf({ servers: server.url, tasks });
  const others = [];
  cleanUp(async () => {
    for (const each of others) await each.close();
  });
  await until(() =>
    connect({ servers: server.url, reconnect: false }).then(
      (nc) => others.push(nc) === 3,
      () => false,
    ),
  );
  const { log, lines } = recordingLog();
  const fleet = await clientOf({ servers, log });
  far.heal();
  const result = echo(fleet);
  await until(() => far.dials >= 2);
  expect(lines).toEqual([]);
  await others[0].close();
  expect(await result).toBe(7);
});

test.concurrent("connections that the user's code opens are left alone", async () => {
  const { near, far, server, servers } = await twoSides();
  await agentOf({ servers: server.url, tasks });
  const connection = await connect({ servers });
  cleanUp(() => connection.close());
  const opened = [connection];
  const open = async (needed) => opened[opened.push(await connect(needed)) - 1];
  for (const own of [{ connection }, { connect: open }])
    echo(await clientOf({ servers, ...own })).catch(() => undefined);
  // Two moves in a row take longer than any first search.
  const controls = [await clientOf({ servers }), await clientOf({ servers })];
  far.heal();
  for (const control of controls) expect(await echo(control)).toBe(7);
  expect(opened.map((nc) => `nats://${nc.getServer()}`)).toEqual([near.url, near.url]);
});

test.concurrent('closing a client ends a dial that is under way, and leaves no timer or socket', async () => {
  const { near, far, servers } = await twoSides();
  const program = `
    import { once } from 'node:events';
    import { connectFleet } from './src/index.ts';
    const fleet = await connectFleet({ servers: ${JSON.stringify(servers)}, timeoutMs: 200 });
    await fleet.submit({ type: 'echo' }).catch(() => {});
    await once(process.stdin.resume(), 'end');
    await fleet.close();
    for (let turn = 0; turn < 5; turn += 1) await new Promise(setImmediate);
    console.log(process.getActiveResourcesInfo().filter((name) => /TCP|Timeout/.test(name)));`;
  const words = ['--input-type=module', '-e', program];
  const child = execa(process.execPath, words, { cwd: root });
  cleanUp(() => void child.kill());
  await until(() => near.connections === 1);
  far.stall();
  await until(() => far.dials > 0);
  child.stdin.end();
  expect((await child).stdout).toBe('[]');
});
