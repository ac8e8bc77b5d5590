/** One fleet has one ledger, also where leaf nodes give it a second JetStream domain. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { connect, headers } from 'nats';
import { test, vi, type TestContext } from 'vitest';
import { examine } from '../../src/cli/doctor/examine.ts';
import { connectFleet, joinFleet, verifyLedger, type Agent, type JoinOptions } from '../../src/index.ts';
import { NatsLedgerConnection } from '../../src/nats/ledger/ledger-connection.ts';
import { openNatsPorts } from '../../src/nats/ports.ts';
import type { AppendOutcome } from '../../src/ports.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { connectLedger } from '../../src/runtime/reads/past/ledger-source.ts';
import { LEDGER_HEADER } from '../../src/wire/ledger-id.ts';
import { login } from '../support/configured-servers.ts';
import { blocksByHeading, root, textOf } from '../support/docs.ts';
import { startHubAndLeaf } from '../support/hub-and-leaf.ts';
import { startRawServer } from '../support/raw-server.ts';
import { startTcpProxy } from '../support/tcp-proxy.ts';
import { until } from '../support/until.ts';

const quiet = { log: silentLog, handleSignals: false, settings: { leaveGraceMs: 1_000 } };

async function start({ onTestFinished }: TestContext, options: JoinOptions): Promise<Agent> {
  const agent = await joinFleet({ createLedger: true, ...quiet, ...options });
  onTestFinished(() => agent.leave().catch(() => undefined));
  return agent;
}

/** The domain is named only if a leader's message arrives soon, which on a busy machine can take several tries. */
async function refusalNaming(t: TestContext, servers: string, domain: string): Promise<unknown> {
  for (;;) {
    const error: unknown = await start(t, { servers, id: 'edge' }).catch((cause: unknown) => cause);
    if (!(error instanceof Error)) throw new Error('the agent was not refused');
    if (error.message.includes(`set jetstreamDomain (--js-domain) to ${domain}`)) return error;
  }
}

async function network({ onTestFinished }: TestContext, options: { domain?: string } = { domain: 'edge' }) {
  const servers = await startHubAndLeaf(options);
  onTestFinished(() => servers.stop());
  return servers;
}

async function streamsAt(url: string, remove = false): Promise<string[]> {
  const nc = await connect({ servers: new URL(url).host, ...login });
  const { streams } = await nc.jetstreamManager();
  const names = await streams.names().next();
  if (remove) for (const name of names) await streams.delete(name);
  await nc.close();
  return names;
}

/** It listens for a fixed time, in which a slow machine may deliver nothing. So a test asks until it has the finding. */
async function doctor(servers: string) {
  return (await examine({ servers, listenMs: 1_500 })).find(({ check }) => check === 'one ledger');
}

/** Runs the program in the manual, as it is printed there. */
async function recover({ onTestFinished }: TestContext, from: string, to: string): Promise<void> {
  const [program = ''] =
    blocksByHeading(textOf('docs/guides/topologies.md'), 'js').get('Recovering from two ledgers') ?? [];
  const folder = mkdtempSync(join(tmpdir(), 'conclave-recover-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(root, join(folder, 'node_modules/conclave'));
  writeFileSync(join(folder, 'recover.mjs'), program);
  const env = { FLEET: 'default', EDGE_URL: from, HUB_URL: to };
  await execa(process.execPath, ['recover.mjs'], { cwd: folder, env });
}

test.concurrent('an agent on a leaf node refuses to create a second ledger, and works once it names the domain', async (t) => {
  const { hub, leaf } = await network(t);
  const first = await start(t, { servers: hub, id: 'hub' });
  t.expect(await refusalNaming(t, leaf, 'hub')).toMatchObject({ code: 'LEDGER_MISCONFIGURED' });
  await t.expect
    .poll(() => doctor(leaf))
    .toMatchObject({
      verdict: 'error',
      advice: t.expect.stringContaining('to hub'),
    });
  const options = { jetstreamDomain: 'hub', createLedger: false, tasks: { echo: () => 'from the edge' } };
  const edge = await start(t, { servers: leaf, id: 'edge', ...options });
  await first.leave();
  t.expect(await (await edge.fleet.submit({ type: 'echo' })).result()).toBe('from the edge');
  // The ledger is found by its stream, also while no agent runs.
  await edge.leave();
  await t.expect(start(t, { servers: leaf, id: 'edge' })).rejects.toThrow(/jetstreamDomain/);
  t.expect(await streamsAt(leaf)).toEqual([]);
});

test.concurrent('on a leaf node without JetStream the error names the domain, and does not advise enabling JetStream', async (t) => {
  const { hub, leaf } = await network(t, {});
  await start(t, { servers: hub, id: 'hub' });
  t.expect(await refusalNaming(t, leaf, 'hub')).toMatchObject({
    code: 'JETSTREAM_MISSING',
    message: t.expect.not.stringContaining('nats-server -js'),
  });
});

test.concurrent('with createLedger false an agent waits for the ledger', async (t) => {
  const server = await startRawServer('jetstream { store_dir: "$FOLDER" }');
  t.onTestFinished(() => server.stop());
  const reasons: string[] = [];
  const log = {
    ...silentLog,
    warn: (fields: object, text: string) => reasons.push(JSON.stringify(fields) + text),
  };
  const waiting = start(t, { servers: server.url, id: 'waits', createLedger: false, log });
  await until(() => reasons.some((reason) => reason.includes('createLedger is false')));
  t.expect(await streamsAt(server.url)).toEqual([]);
  await start(t, { servers: server.url, id: 'creates' });
  t.expect((await waiting).id).toBe('waits');
});

test.concurrent("when a link returns, the newer of two ledgers stops but is kept, and the guide's steps recover its tasks", async (t) => {
  const servers = await network(t);
  const { hub, leaf } = servers;
  await servers.cut();
  const first = await start(t, { servers: hub, id: 'hub' });
  const kept = await first.fleet.submit({ type: 'pay', payload: 'hub' });
  const second = await start(t, { servers: leaf, id: 'edge' });
  // The later ledger reaches a higher term, which must not make its worker ignore the older one.
  await second.fleet.election();
  const paid: unknown[] = [];
  const tasks = { echo: () => 'moved' };
  await start(t, { servers: leaf, id: 'worker', electable: false, tasks });
  await second.fleet.submitMany([
    { type: 'pay', payload: { order: 1 } },
    { type: 'pay', payload: { order: 2 } },
  ]);
  await (await second.fleet.submit({ type: 'echo' })).result();

  await servers.heal();
  await t.expect(second.ended).rejects.toMatchObject({
    code: 'LEDGER_MISCONFIGURED',
    message: t.expect.stringMatching(/has two ledgers.* is kept; set jetstreamDomain \(--js-domain\) to hub/),
  });
  t.expect(await (await first.fleet.submit({ type: 'echo' })).result()).toBe('moved');
  await t
    .expect(start(t, { servers: leaf, id: 'edge' }).then(({ ended }) => ended))
    .rejects.toThrow(/superseded/);
  await t.expect
    .poll(() => Promise.all([doctor(hub), doctor(leaf)]))
    .toMatchObject([{ verdict: 'error' }, { verdict: 'error' }]);

  await recover(t, leaf, hub);
  await recover(t, leaf, hub);
  await streamsAt(leaf, true);
  const pay = ({ payload }: { payload: unknown }): void => void paid.push(payload);
  await start(t, { servers: leaf, id: 'payer', jetstreamDomain: 'hub', createLedger: false, tasks: { pay } });
  await until(async () => (await first.fleet.tasks({ status: 'open' })).tasks.length === 0);
  t.expect(paid).toEqual(['hub', { order: 1 }, { order: 2 }]);
  t.expect((await first.fleet.task(kept.id)).status).toBe('completed');
  t.expect(await verifyLedger({ servers: hub, log: silentLog })).toMatchObject({ ok: true });
  await until(async () => (await doctor(hub))?.verdict === 'ok');
});

test.concurrent('of two agents that start together in two domains, one leads an intact ledger', async (t) => {
  const { hub, leaf } = await network(t);
  const sides = [hub, leaf].map((servers, i) => ({
    servers,
    started: start(t, { servers, id: `agent-${i}` }),
  }));
  const loser = await Promise.race(
    sides.map((side) =>
      side.started
        .then(({ ended }) => ended)
        .then(
          () => null,
          () => side,
        ),
    ),
  );
  const [winner] = sides.filter((side) => side !== loser);
  if (winner === undefined) throw new Error('both agents stopped');
  const agent = await winner.started;
  await agent.fleet.submit({ type: 'pay' });
  t.expect(agent.isLeader).toBe(true);
  t.expect(await verifyLedger({ servers: winner.servers, log: silentLog })).toMatchObject({ ok: true });
});

test.concurrent('an acknowledgement from another domain does not commit an entry, and the stray write is logged', async (t) => {
  const servers = await network(t);
  const errors: string[] = [];
  const open = async (url: string) => {
    const log = { ...silentLog, error: (_: object, text: string) => errors.push(text) };
    const ports = await openNatsPorts({
      createLedger: true,
      servers: url,
      fleet: 'default',
      role: 'test',
      id: 'writer',
      log,
    });
    t.onTestFinished(() => ports.close());
    const connection = await connectLedger(ports.ledger);
    return (expectedLast: number) =>
      new Promise<AppendOutcome>((done) =>
        connection?.append({ data: Uint8Array.of(1), expectedLast, timeoutMs: 60_000 }, done),
      );
  };
  await servers.cut();
  // The writer's own ledger is behind the link, so the other one answers first.
  const [atHub, atLeaf] = await Promise.all([open(servers.hub), open(servers.leaf)]);
  await Promise.all([atHub(0).then(() => atHub(1)), atLeaf(0)]);
  await servers.heal();
  const ports = await openNatsPorts({
    ...{ servers: servers.leaf, jetstreamDomain: 'hub', fleet: 'default', role: 'test', id: 'deposed' },
    log: { ...silentLog, error: (_, text) => errors.push(text) },
  });
  t.onTestFinished(() => ports.close());
  const connection = await connectLedger(ports.ledger);
  servers.link.delay(100);
  const outcome = await new Promise((done) =>
    connection?.append({ data: Uint8Array.of(2), expectedLast: 1, timeoutMs: 60_000 }, done),
  );
  t.expect(outcome).toEqual({ kind: 'refused' });
  await until(() => errors.some((text) => text.includes('entry 2 was also written to the other ledger')));
});

test.concurrent('a stream whose domain has changed is not reported as a second ledger', async (t) => {
  const server = await startRawServer('jetstream { store_dir: "$FOLDER" }');
  t.onTestFinished(() => server.stop());
  const errors: string[] = [];
  const log = { ...silentLog, error: (_: object, text: string) => errors.push(text) };
  const ports = await openNatsPorts({
    createLedger: true,
    servers: server.url,
    fleet: 'default',
    role: 'test',
    id: 'a',
    log,
  });
  t.onTestFinished(() => ports.close());
  const connection = await connectLedger(ports.ledger);
  // The port wraps the connection to NATS, and passes this call on.
  const onClosed = vi.spyOn(NatsLedgerConnection.prototype, 'onClosed');
  connection.onClosed(() => undefined);
  const [inner] = onClosed.mock.contexts as NatsLedgerConnection[];
  onClosed.mockRestore();
  // As after a rolling restart, the stream answers from another domain than when the connection was opened.
  inner.domain = 'before';
  const outcome = await new Promise((done) =>
    connection.append({ data: Uint8Array.of(1), expectedLast: 0, timeoutMs: 500 }, done),
  );
  t.expect(outcome).toMatchObject({ kind: 'unknown' });
  t.expect(await inner.isDuplicated()).toBe(false);
  t.expect(errors).toEqual([]);
});

test.concurrent('doctor does not take the id in a heartbeat for a second ledger', async (t) => {
  const server = await startRawServer('jetstream { store_dir: "$FOLDER" }');
  t.onTestFinished(() => server.stop());
  await start(t, { servers: server.url, id: 'a' });
  const nc = await connect({ servers: server.url });
  const stale = headers();
  stale.set(LEDGER_HEADER, 'X/1/gone');
  const timer = setInterval(
    () => nc.publish('conclave.default.agent.heartbeat.w', '', { headers: stale }),
    100,
  );
  const finding = await doctor(server.url).finally(() => clearInterval(timer));
  await nc.close();
  t.expect(finding).toMatchObject({ verdict: 'ok' });
});

test.concurrent('a newer duplicate ledger stops, is reported and can be recovered, even without domains or permission to move it', async (t) => {
  const hub = await startRawServer(
    'jetstream { store_dir: "$FOLDER" }\nleafnodes { listen: "127.0.0.1:-1", no_advertise: true }',
  );
  t.onTestFinished(() => hub.stop());
  const link = await startTcpProxy({ port: hub.leafPort }, { isRaw: true });
  t.onTestFinished(() => link.stop());
  link.cut();
  const leaf = await startRawServer(`jetstream { store_dir: "$FOLDER" }
    leafnodes { remotes: [{ url: "${link.url}" }] }
    authorization { users: [{ user: edge, password: edge, permissions { publish { deny: "$JS.API.STREAM.UPDATE.*" } } }] }
    no_auth_user: edge`);
  t.onTestFinished(() => leaf.stop());
  const first = await start(t, { servers: hub.url, id: 'hub', tasks: { pay: () => 'paid' } });
  const second = await start(t, { servers: leaf.url, id: 'edge' });
  for (let order = 0; order < 10; order += 1) await second.fleet.submit({ type: 'pay', payload: order });
  link.heal();
  await t.expect(second.ended).rejects.toThrow(/still captures the fleet's subjects .*may not publish/);

  const client = await connectFleet({ servers: hub.url, log: silentLog });
  t.onTestFinished(() => client.close());
  // The older ledger grows past the other, which stores its entries from then on.
  for (let i = 0; i < 20; i += 1) await client.submit({ type: 'later' });
  await until(async () => (await client.status()).reasons.some((reason) => reason.includes('two ledgers')));
  t.expect(await verifyLedger({ servers: leaf.url, log: silentLog })).toMatchObject({ ok: false });
  await t.expect.poll(() => doctor(hub.url)).toMatchObject({ verdict: 'error' });
  await recover(t, leaf.url, hub.url);
  await until(async () => (await first.fleet.tasks({ status: 'completed' })).tasks.length === 10);
  t.expect(await verifyLedger({ servers: hub.url, log: silentLog })).toMatchObject({ ok: true });
});
