/** Large values cross slow links, long round trips work, and nothing exceeds a leaf node's `max_payload`. */
import { createHash } from 'node:crypto';
import { connect } from 'nats';
import { test, type TestContext } from 'vitest';
import {
  ConclaveError,
  connectFleet,
  joinFleet,
  verifyLedger,
  type Agent,
  type Fleet,
  type JoinOptions,
} from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { startHubAndLeaf } from '../support/hub-and-leaf.ts';
import { startRawServer, type RawServer } from '../support/raw-server.ts';
import { startTcpProxy, type TcpProxy } from '../support/tcp-proxy.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

/** 256 kbit/s. */
const SLOW = 32_000;
/** Takes over six seconds at that speed, which is longer than any of the fleet's default timeouts. It cannot be compressed. */
const large = createHash('shake256', { outputLength: 150_000 }).digest('base64');
const tasks = { echo: ({ payload }: { payload: unknown }) => payload };

/** Opening a connection has a fixed timeout, which a slow machine can overrun on a slow link. Its owner would start it again. */
async function connected<T>(open: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await open();
    } catch (error) {
      if (!(error instanceof ConclaveError && error.code === 'NO_NATS')) throw error;
    }
  }
}

async function start({ onTestFinished }: TestContext, options: JoinOptions): Promise<Agent> {
  const settings = { leaveGraceMs: 500, ...options.settings };
  const agent = await connected(() =>
    joinFleet({
      createLedger: true,
      log: silentLog,
      handleSignals: false,
      timeoutMs: PATIENCE_MS,
      ...options,
      settings,
    }),
  );
  onTestFinished(() => agent.leave());
  return agent;
}

async function client({ onTestFinished }: TestContext, servers: string): Promise<Fleet> {
  const fleet = await connected(() => connectFleet({ servers, log: silentLog, timeoutMs: PATIENCE_MS }));
  onTestFinished(() => fleet.close());
  return fleet;
}

async function server({ onTestFinished }: TestContext, config: string): Promise<RawServer> {
  const started = await startRawServer(config);
  onTestFinished(() => started.stop());
  return started;
}

interface Site {
  /** Addresses on the ledger's side of the link, and on the far side. */
  readonly near: string;
  readonly far: string;
  readonly link: TcpProxy;
  readonly electable: Partial<JoinOptions>;
}

const sites: Readonly<Record<string, (t: TestContext) => Promise<Site>>> = {
  'its own connection': async (t) => {
    const { url, port } = await server(t, 'jetstream { store_dir: "$FOLDER" }');
    const link = await startTcpProxy({ port });
    t.onTestFinished(() => link.stop());
    return { near: url, far: link.url, link, electable: {} };
  },
  'a leaf connection': async (t) => {
    const servers = await startHubAndLeaf();
    t.onTestFinished(() => servers.stop());
    const { hub: near, leaf: far, link } = servers;
    return { near, far, link, electable: { jetstreamDomain: 'hub' } };
  },
};

test.concurrent.for(Object.entries(sites))(
  'an agent gets a large payload and returns a large result when %s is slow',
  async ([, siteOf], t) => {
    const { near, far, link } = await siteOf(t);
    const { fleet } = await start(t, { servers: near, id: 'hub' });
    await start(t, { servers: far, id: 'edge', electable: false, tasks });
    link.throttle(SLOW);
    const task = await fleet.submit({ type: 'echo', payload: large });
    t.expect((await task.result()) === large).toBe(true);
    // Neither value was sent again and again.
    t.expect(link.bytes).toBeLessThan(5 * large.length);
  },
);

test.concurrent.for(Object.entries(sites))(
  'a client submits a large payload and gets a large result when %s is slow',
  async ([, siteOf], t) => {
    const { near, far, link } = await siteOf(t);
    await start(t, { servers: near, id: 'hub', tasks });
    const fleet = await client(t, far);
    link.delay(20);
    link.throttle(SLOW);
    t.expect((await (await fleet.submit({ type: 'echo', payload: large })).result()) === large).toBe(true);
  },
);

test.concurrent.for(Object.entries(sites))(
  'a standby loads a snapshot, follows, and then leads when %s is slow',
  async ([, siteOf], t) => {
    const { near, far, link, electable } = await siteOf(t);
    const settings = { snapshotEntries: 5, snapshotLookMs: 100, ledgerKeptMs: 0 };
    const hub = await start(t, { servers: near, id: 'hub', settings });
    const inSnapshot = await hub.fleet.submit({ type: 'later', payload: large });
    await until(async () => {
      await hub.fleet.submit({ type: 'later' });
      return (await verifyLedger({ servers: near, log: silentLog })).snapshotSequence > 0;
    });
    link.throttle(SLOW);
    const edge = await start(t, { servers: far, id: 'edge', ...electable });
    await until(async () => (await hub.fleet.agent('edge')).isStandby);
    const followed = await hub.fleet.submit({ type: 'later', payload: large });
    await hub.leave();
    await until(() => edge.isLeader);
    const appended = await edge.fleet.submit({ type: 'later', payload: large });
    link.throttle(Infinity);
    for (const { id } of [inSnapshot, followed, appended])
      t.expect((await edge.fleet.task(id)).status).toBe('pending');
  },
);

test.concurrent.for(Object.entries(sites))(
  'a standby works, and later leads, when %s has a round trip of 1.2 s',
  async ([, siteOf], t) => {
    const { near, far, link, electable } = await siteOf(t);
    const hub = await start(t, { servers: near, id: 'hub' });
    link.delay(600);
    const edge = await start(t, { servers: far, id: 'edge', tasks, ...electable });
    await until(async () => (await hub.fleet.agent('edge')).isStandby);
    const fleet = await client(t, far);
    t.expect(await (await fleet.submit({ type: 'echo', payload: 1 })).result()).toBe(1);
    await hub.leave();
    await until(() => edge.isLeader);
    t.expect(await (await fleet.submit({ type: 'echo', payload: 2 })).result()).toBe(2);
  },
);

test.concurrent('a large request that is lost on an unmeasured path is retried before its deadline', async (t) => {
  const { url } = await server(t, 'jetstream { store_dir: "$FOLDER" }');
  const silent = await connect({ servers: url });
  t.onTestFinished(() => silent.close());
  const tries = silent.subscribe('conclave.default.api.submit', { callback: () => undefined });
  await silent.flush();
  // At the assumed bandwidth, the payload alone would take longer than this.
  const fleet = await connectFleet({ servers: url, log: silentLog, timeoutMs: 20_000 });
  t.onTestFinished(() => fleet.close());
  let hasEnded = false;
  void fleet.submit({ type: 'echo', payload: large }).catch(() => (hasEnded = true));
  await until(() => hasEnded || tries.getReceived() > 1);
  t.expect(tries.getReceived()).toBe(2);
});

async function smallLeaf(t: TestContext) {
  const hub = await server(
    t,
    'jetstream { store_dir: "$FOLDER", domain: hub }\nleafnodes { listen: "127.0.0.1:-1", no_advertise: true }',
  );
  const link = await startTcpProxy({ port: hub.leafPort }, { isRaw: true });
  t.onTestFinished(() => link.stop());
  const leaf = await server(t, `max_payload: 128KB\nleafnodes { remotes: [{ url: "${link.url}" }] }`);
  return { hub, link, leaf };
}

const small = { entryBytesMax: 65_536, payloadBytesMax: 60_000 };

test.concurrent("nothing larger than a leaf node's max_payload is sent to it", async (t) => {
  const { hub, link, leaf } = await smallLeaf(t);
  const { fleet } = await start(t, { servers: hub.url, id: 'hub' });
  const tooLarge = await fleet.submit({ type: 'echo', payload: large });
  const medium = { type: 'echo', payload: large.slice(0, 50_000) };
  const fitting = await fleet.submitMany([medium, medium, medium, medium]);
  const onLeaf = await client(t, leaf.url);
  await onLeaf.status();
  const errors: string[] = [];
  const log = { ...silentLog, error: (_: object, message: string) => void errors.push(message) };
  await start(t, {
    servers: leaf.url,
    id: 'edge',
    jetstreamDomain: 'hub',
    slots: 8,
    settings: small,
    tasks,
    log,
  });
  const dials = link.dials;
  await Promise.all(fitting.map((task) => task.result()));

  const { text, agents } = await fleet.explain(tooLarge.id);
  t.expect(text).toMatch(/too large to be sent.*take at most 131072/);
  t.expect(agents.find(({ id }) => id === 'edge')?.obstacles).toMatchObject([
    { kind: 'capability', text: t.expect.stringContaining('max_payload of 131072') },
  ]);
  t.expect((await fleet.status()).reasons).toContainEqual(
    t.expect.stringContaining('needs a max_payload of'),
  );
  // The leader's entries would not fit either.
  await until(async () => !(await fleet.agent('edge')).electable);
  t.expect(errors).toContainEqual(t.expect.stringMatching(/no longer electable.*restart this agent/));
  t.expect((await fleet.settings()).settings.filter(({ by }) => by === 'edge')).toEqual([]);

  await start(t, { servers: hub.url, id: 'roomy', electable: false, tasks });
  t.expect((await tooLarge.result()) === large).toBe(true);
  await t.expect(onLeaf.task(tooLarge.id)).rejects.toMatchObject({ code: 'TOO_LARGE' });
  t.expect(link.dials).toBe(dials);
});

test.concurrent.for([
  ['an entry', { snapshotEntries: 10_000 }, 1],
  ['a snapshot', { snapshotEntries: 5, snapshotLookMs: 100, ledgerKeptMs: 0 }, 0],
] as const)(
  'without a leader, an agent on a leaf node waits at %s that is too large',
  async ([, settings, breaksMax], t) => {
    const { hub, link, leaf } = await smallLeaf(t);
    const first = await start(t, { servers: hub.url, id: 'hub', settings });
    await first.fleet.submit({ type: 'later', payload: large });
    await (await client(t, leaf.url)).status();
    const nc = await connect({ servers: hub.url });
    t.onTestFinished(() => nc.close());
    const { streams } = await nc.jetstreamManager();
    const bounds = async () => (await streams.info('CONCLAVE_default')).state;
    const { last_seq: submitted } = await bounds();
    await until(async () => {
      await first.fleet.submit({ type: 'later' });
      return breaksMax > 0 || (await bounds()).first_seq > submitted;
    });
    await first.leave();

    const dials = link.dials;
    let refusals = 0;
    const note = (fields: object, message: string): void => {
      if (`${JSON.stringify(fields)} ${message}`.includes('max_payload of this leaf node')) refusals += 1;
    };
    const log = { ...silentLog, warn: note, error: note };
    const joining = start(t, { servers: leaf.url, id: 'edge', jetstreamDomain: 'hub', settings: small, log });
    await until(() => refusals > 0 || link.dials > dials + breaksMax);
    const { fleet } = await start(t, { servers: hub.url, id: 'hub' });
    await joining;
    await until(async () => !(await fleet.agent('edge')).electable);
    t.expect(link.dials).toBeLessThanOrEqual(dials + breaksMax);
  },
);

test.concurrent('an agent on a leaf node uploads a result that only the fleet would take inline', async (t) => {
  const { hub, leaf } = await smallLeaf(t);
  const { fleet } = await start(t, { servers: hub.url, id: 'hub', settings: { payloadBytesMax: 300_000 } });
  await start(t, { servers: leaf.url, id: 'edge', electable: false, tasks: { make: () => large } });
  t.expect((await (await fleet.submit({ type: 'make', maxRetries: 0 })).result()) === large).toBe(true);
});
