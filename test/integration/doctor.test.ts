/** `conclave doctor` on real servers: no findings on a healthy one, and the cause and the fix on each faulty one. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { connect, type ConnectionOptions, type NatsConnection, type StreamConfig } from 'nats';
import { afterAll, describe, expect, test } from 'vitest';
import { isRecommendedVersion } from '../../src/nats/server/server-version.ts';
import type { Finding } from '../../src/cli/doctor/finding.ts';
import { examine } from '../../src/cli/doctor/examine.ts';
import { joinFleet, type Agent, type JoinOptions } from '../../src/index.ts';
import { realClock } from '../../src/nats/clock.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { startAgent, endAgents } from '../support/agent-process.ts';
import { blockFilesIn, flipBit } from '../support/block-files.ts';
import { conclave } from '../support/command.ts';
import { withServer } from '../support/nats-server.ts';
import { probingSettings } from '../support/patient-settings.ts';
import { startRawServer, type RawServer } from '../support/raw-server.ts';
import { until } from '../support/until.ts';

const server = withServer();
const damaged = withServer();
const agents: Agent[] = [];
const connections: NatsConnection[] = [];
const servers: RawServer[] = [];
let count = 0;

// The tests run concurrently, because an examination mostly waits.
afterAll(async () => {
  await endAgents();
  await Promise.all(agents.splice(0).map((agent) => agent.leave().catch(() => undefined)));
  await Promise.all(connections.splice(0).map((nc) => nc.close()));
  await Promise.all(servers.splice(0).map((each) => each.stop()));
});

async function raw(config: string): Promise<RawServer> {
  const started = await startRawServer(config);
  servers.push(started);
  return started;
}

async function nats(servers: string, options: ConnectionOptions = {}): Promise<NatsConnection> {
  const nc = await connect({ ...options, servers });
  connections.push(nc);
  return nc;
}

async function join(options: Partial<JoinOptions>): Promise<Agent> {
  const tasks = { double: (task: { payload: unknown }) => Number(task.payload) * 2 };
  const agent = await joinFleet({
    createLedger: true,
    servers: server().url,
    id: 'ada',
    handleSignals: false,
    tasks,
    ...options,
    settings: { ...probingSettings, heartbeatIntervalMs: 250, leaveGraceMs: 200, ...options.settings },
  });
  agents.push(agent);
  return agent;
}

function newFleet(): string {
  count += 1;
  return `fleet_${count}`;
}

/** For the checks that need no heartbeat. */
const listenMs = 1;
/** The doctor warns of a round trip or a blocked event loop by `probeIntervalMs`. With this value, a slow machine gives no warning. */
const lenient = { probeIntervalMs: 30_000, leaderSilenceMs: 60_000 };
/** For the checks of heartbeats: many of them come in this time. */
const hearing = { listenMs: 2_000, settings: lenient };
const hearingWords = [
  '--listen',
  String(hearing.listenMs),
  ...Object.entries(lenient).flatMap(([name, value]) => ['--set', `settings.${name}=${value}`]),
];

function one(findings: readonly Finding[], check: string): Finding {
  const found = findings.filter((each) => each.check === check);
  expect(found, check).toHaveLength(1);
  return found[0] as Finding;
}

function bad(findings: readonly Finding[]): string[] {
  return findings
    .filter(({ verdict }) => verdict === 'warning' || verdict === 'error')
    .map(({ check }) => check);
}

describe.concurrent('a healthy fleet', () => {
  test('passes with exit code 0 and one line per check, with only fsync unknown', async () => {
    const fleet = newFleet();
    await join({ fleet });
    const { exitCode, stdout, stderr } = await conclave([
      'doctor',
      ...hearingWords,
      '--servers',
      server().url,
      '--fleet',
      fleet,
    ]);
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
    const lines = stdout.trim().split('\n');
    // The verdict on the server depends on the installed release.
    const [, verdict, version = ''] = /^(\w+) +server: .*?, version (\S+)/m.exec(stdout) ?? [];
    expect(verdict).toBe(isRecommendedVersion(version) ? 'ok' : 'unknown');
    const notOk = lines.filter((line) => !/^ok |^unknown +server: /.test(line));
    expect(notOk).toHaveLength(1);
    expect(notOk[0]).toMatch(/^unknown +fsync: .* → set `sync_interval: always`/);
    expect(lines.length).toBeGreaterThan(14);
    expect(stdout).toMatch(/^ok +capacity: 0 % of keptBytesMax/m);
  });

  test('every finding that is not ok says what to do, also as JSON', async () => {
    const fleet = newFleet();
    const { exitCode, stdout } = await conclave([
      'doctor',
      '--json',
      '--listen',
      '1',
      '--servers',
      server().url,
      '--fleet',
      fleet,
    ]);
    expect(exitCode).toBe(1);
    const { findings, verdict } = JSON.parse(stdout) as { findings: Finding[]; verdict: string };
    expect(verdict).toBe('error');
    for (const each of findings) expect(each.advice === null, each.check).toBe(each.verdict === 'ok');
    expect(one(findings, 'leader')).toMatchObject({
      verdict: 'error',
      advice: expect.stringContaining('start an electable agent'),
    });
  });

  test('gets a warning and exit code 4 for a task that no agent can run', async () => {
    const fleet = newFleet();
    const { fleet: client } = await join({ fleet });
    await client.submit({ type: 'paint' });
    const { exitCode, stdout } = await conclave([
      'doctor',
      ...hearingWords,
      '--servers',
      server().url,
      '--fleet',
      fleet,
    ]);
    expect(exitCode).toBe(4);
    expect(stdout).toMatch(
      /^warning +health: degraded: 1 pending task is of type `paint`.*→ start an agent/m,
    );
  });
});

describe.concurrent('a server', () => {
  test.each([
    ['always', 'ok', 'before each acknowledgement'],
    ['lazy', 'warning', 'some time after the acknowledgement'],
  ] as const)(
    'declared to write to disk %s gives %s, with the source of the claim',
    async (fsync, verdict, found) => {
      const fleet = newFleet();
      const own = await examine({ servers: server().url, fleet, listenMs, fsync });
      expect(one(own, 'fsync')).toMatchObject({
        verdict,
        found: `${found}, as the configuration asserts`,
      });
      await join({ fleet, fsync, log: silentLog });
      const theirs = await examine({ servers: server().url, fleet, listenMs });
      expect(one(theirs, 'fsync')).toMatchObject({
        verdict,
        found: `${found}, according to the configuration of the agents`,
      });
    },
  );

  test('without JetStream: says how to enable it', async () => {
    const { url } = await raw('');
    const findings = await examine({ servers: url, listenMs });
    expect(one(findings, 'JetStream')).toMatchObject({
      verdict: 'error',
      advice: expect.stringContaining('nats-server -js'),
    });
  });

  test('with JetStream disabled under a fleet: reports that, and does not advise starting an agent', async () => {
    const sick = await raw('jetstream { store_dir: "$FOLDER/js" }');
    const settings = { snapshotLookMs: 200 };
    const { fleet } = await join({ servers: sick.url, settings });
    await sick.reload('');
    await until(async () => (await fleet.status()).health === 'unhealthy');
    const findings = await examine({ servers: sick.url, listenMs });
    expect(one(findings, 'JetStream')).toMatchObject({ verdict: 'error' });
    expect(one(findings, 'health').found).toMatch(/^unhealthy: the ledger cannot be used: JetStream/);
    for (const { advice } of findings) expect(advice ?? '').not.toMatch(/start (an|some) agent|restart them/);
  });

  test.skipIf(process.platform !== 'linux')(
    'with a disk that takes no more: points to the disk',
    async () => {
      const sick = await raw('jetstream { store_dir: "$FOLDER/js" }');
      const { fleet } = await join({ servers: sick.url, settings: { appendTimeoutMs: 2_000 } });
      await fleet.submit({ type: 'first' });
      // From now on, every write of the server to a file fails.
      execFileSync('prlimit', ['--pid', String(sick.pid), '--fsize=0:0']);
      void fleet.submit({ type: 'second' }).catch(() => undefined);
      // Until the leader gives up its term, a status waits behind the write.
      const reasons = () =>
        fleet.status().then(
          (status) => status.reasons.join(),
          () => '',
        );
      await until(async () => /cannot be used/.test(await reasons()));
      const findings = await examine({ servers: sick.url, listenMs });
      expect(one(findings, 'health').found).toMatch(/acknowledges no write: .* full or failing disk/);
      expect(JSON.stringify(findings)).not.toContain('turn it on');
    },
  );

  test('with a small max_payload: gives the required value', async () => {
    const { url } = await raw('max_payload: 65536\njetstream { store_dir: "$FOLDER/js" }');
    const findings = await examine({ servers: url, listenMs });
    expect(one(findings, 'message size')).toMatchObject({
      verdict: 'error',
      found: expect.stringContaining('65536'),
      advice: expect.stringContaining('900000'),
    });
  });

  test('with exhausted limits: says which limit to raise', async () => {
    const { url } = await raw(`jetstream { store_dir: "$FOLDER/js" }
accounts { A { jetstream { max_streams: 1, max_store: 2000000 }, users: [{ user: a, password: a }] } }`);
    const nc = await connect({ servers: url, user: 'a', pass: 'a' });
    connections.push(nc);
    await (await nc.jetstreamManager()).streams.add({ name: 'OTHER', subjects: ['other'], max_bytes: 1_000 });
    const findings = await examine({ servers: url, user: 'a', pass: 'a', listenMs });
    expect(one(findings, 'account limits')).toMatchObject({
      verdict: 'error',
      advice: expect.stringContaining('max_streams'),
    });
  });

  test('that denies requests, subscriptions or reads: names each missing permission', async () => {
    const { url } = await raw(`jetstream { store_dir: "$FOLDER/js" }
authorization { users: [
  { user: all, password: all }
  { user: few, password: few, permissions: {
    publish: { deny: ["conclave.*.api.>", "_conclave.>"] }, subscribe: { deny: ["conclave.*.event.>"] } } }
] }`);
    const fleet = newFleet();
    await join({ servers: url, user: 'all', pass: 'all', fleet });
    const findings = await examine({ servers: url, user: 'few', pass: 'few', fleet, listenMs });
    const refused = findings.filter(({ check }) => check === 'permissions');
    expect(refused.map(({ verdict, found }) => `${verdict} ${found}`).sort()).toEqual([
      `error may not publish to conclave.${fleet}.api.agents: requests cannot be sent`,
      `error may not publish to conclave.${fleet}.api.barrier: requests cannot be sent`,
      `error may not publish to conclave.${fleet}.api.limits: requests cannot be sent`,
      `error may not publish to conclave.${fleet}.api.status: requests cannot be sent`,
      `warning may not subscribe to conclave.${fleet}.event.>: events cannot be received`,
    ]);
    expect(refused[0]?.advice).toContain('allow');
    expect(one(findings, 'private subjects')).toMatchObject({ verdict: 'unknown' });
    expect(one(findings, 'leader').advice).toContain('permissions');
  });
});

describe.concurrent('a ledger', () => {
  async function editStream(fleet: string, change: Partial<StreamConfig>): Promise<void> {
    const nc = await nats(server().url);
    const { streams } = await nc.jetstreamManager();
    await streams.update(`CONCLAVE_${fleet}`, change);
  }

  test('with a misconfigured stream: lists every wrong field', async () => {
    const fleet = newFleet();
    await join({ fleet });
    await editStream(fleet, { max_age: 3_600e9, max_msgs: 1_000_000 });
    const findings = await examine({ servers: server().url, fleet, listenMs });
    expect(one(findings, 'ledger stream')).toMatchObject({
      verdict: 'error',
      found: expect.stringMatching(
        /max_age is 3600000000000 and must be 0.*max_msgs is 1000000 and must be -1/,
      ),
      advice: expect.stringContaining(`nats stream edit CONCLAVE_${fleet}`),
    });
  });

  test('that is nearly full: says that submits are refused and how to free space', async () => {
    const fleet = newFleet();
    const { fleet: client } = await join({ fleet, settings: { snapshotLookMs: 600_000 } });
    const payload = 'x'.repeat(200_000);
    await Promise.all(Array.from({ length: 10 }, () => client.submit({ type: 'paint', payload })));
    await editStream(fleet, { max_bytes: 2_200_000 });
    const findings = await examine({ servers: server().url, fleet, listenMs });
    expect(one(findings, 'ledger space')).toMatchObject({
      verdict: 'error',
      found: expect.stringContaining('submits and proposals are refused'),
      advice: expect.stringContaining('max_bytes'),
    });
  });

  test('that was deleted: reports its orphaned snapshots', async () => {
    const fleet = newFleet();
    const often = { snapshotEntries: 5, snapshotLookMs: 100, ledgerKeptMs: 0 };
    const agent = await join({ fleet, settings: often });
    const nc = await nats(server().url);
    const jsm = await nc.jetstreamManager();
    const has = async (): Promise<boolean> => {
      await agent.fleet.submit({ type: 'paint' });
      const { state } = await jsm.streams.info(`CONCLAVE-SNAPSHOTS_${fleet}`).catch(() => ({ state: null }));
      return (state?.messages ?? 0) > 1;
    };
    await until(has);
    await agent.leave();
    const { config } = await jsm.streams.info(`CONCLAVE_${fleet}`);
    await jsm.streams.delete(config.name);
    await jsm.streams.add(config);
    const findings = await examine({ servers: server().url, fleet, listenMs });
    expect(one(findings, 'snapshots')).toMatchObject({
      verdict: 'error',
      found: expect.stringMatching(/covers entry \d+, but the ledger ends at 0: the stream was deleted/),
      advice: expect.stringContaining('restore the ledger'),
    });
  });

  test('that lost its first entries: says that no agent can join, and what to do', async () => {
    const fleet = newFleet();
    await (await join({ fleet })).fleet.submit({ type: 'paint' });
    const nc = await nats(server().url);
    await (await nc.jetstreamManager()).streams.purge(`CONCLAVE_${fleet}`, { seq: 2 });
    const findings = await examine({ servers: server().url, fleet, listenMs });
    expect(one(findings, 'snapshots')).toMatchObject({
      verdict: 'error',
      found: expect.stringContaining('begins at entry 2, and no snapshot covers'),
      advice: expect.stringContaining('backup'),
    });
  });
});

describe.concurrent('a process', () => {
  test('that subscribes to private subjects gives an error that says how to find it', async () => {
    const fleet = newFleet();
    const curious = await nats(server().url, { name: 'a curious one' });
    curious.subscribe(`_conclave.${fleet}.>`);
    await curious.flush();
    const findings = await examine({ servers: server().url, fleet, listenMs });
    expect(one(findings, 'private subjects')).toMatchObject({
      verdict: 'error',
      found: expect.stringMatching(/^"a curious one" listens on/),
      advice: expect.stringContaining('nats server report connections'),
    });
  });

  test('whose clock is ahead is reported with the offset and the reference clock', async () => {
    const fleet = newFleet();
    await join({ fleet });
    const clock = { ...realClock, wallNow: () => realClock.wallNow() + 90_000 };
    const findings = await examine({ servers: server().url, fleet, ...hearing, clock });
    expect(one(findings, 'clock')).toMatchObject({
      verdict: 'warning',
      found: "this machine's clock is 1 min ahead of the server's",
      advice: expect.stringContaining('NTP'),
    });
    expect(bad(findings)).toEqual(['clock']);
  });

  test('that is frozen is named', async () => {
    const fleet = newFleet();
    await join({ fleet });
    const frozen = await startAgent({ servers: server().url, fleet, id: 'eve', priority: -5 });
    frozen.signal('SIGSTOP');
    const findings = await examine({ servers: server().url, fleet, listenMs });
    frozen.signal('SIGCONT');
    expect(findings).toContainEqual(
      expect.objectContaining({
        check: 'agents',
        verdict: 'warning',
        found: expect.stringContaining('eve is '),
      }),
    );
  });

  test("that sends heartbeats under another process's id is reported as a duplicate", async () => {
    const fleet = newFleet();
    await join({ fleet });
    const nc = await nats(server().url);
    const heard = nc.subscribe(`conclave.${fleet}.agent.heartbeat.ada`, { max: 1 });
    for await (const { data } of heard) {
      const beat = { ...(JSON.parse(new TextDecoder().decode(data)) as object), incarnation: 'other' };
      const examining = examine({ servers: server().url, fleet, ...hearing });
      const timer = setInterval(() => {
        nc.publish(`conclave.${fleet}.agent.heartbeat.ada`, JSON.stringify(beat));
      }, 100);
      const findings = await examining;
      clearInterval(timer);
      expect(one(findings, 'agents')).toMatchObject({
        verdict: 'error',
        found: '2 processes send heartbeats as ada',
      });
    }
  });
});

test('an entry that the server cannot read is an error', async () => {
  const agent = await join({ servers: damaged().url });
  await agent.fleet.submit({ type: 'unhandled', payload: 'to be damaged' });
  await agent.leave();
  // A running server would answer from its cache.
  await damaged().kill('SIGINT');
  for (const path of blockFilesIn(damaged().storeDir)) {
    const offset = readFileSync(path).indexOf('to be damaged');
    if (offset >= 0) flipBit(path, offset);
  }
  await damaged().restart();
  await expect
    .poll(() => examine({ servers: damaged().url, listenMs: 10 }))
    .toContainEqual(
      expect.objectContaining({ verdict: 'error', found: expect.stringContaining('cannot read it') }),
    );
});
