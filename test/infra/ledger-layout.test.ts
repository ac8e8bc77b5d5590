/** What `status`, `doctor` and `init` say about the places of the leader and the ledger, and how a leader of the previous release meets near standbys. */
import { rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { worstOf } from '../../src/cli/doctor/finding.ts';
import { joinFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { conclave } from '../support/command.ts';
import {
  login,
  newFolder,
  startThreeNodes,
  startTwoRegions,
  type ConfiguredServers,
} from '../support/configured-servers.ts';
import { oldRelease } from '../support/old-release.ts';
import { patientWith } from '../support/patient-settings.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const DELAY_MS = 20;

async function started(options, join = joinFleet) {
  const settings = patientWith(options.settings);
  const agent = await join({
    ...login,
    id: 'a',
    log: silentLog,
    handleSignals: false,
    timeoutMs: PATIENCE_MS,
    ...options,
    settings,
  });
  onTestFinished(() => agent.leave());
  return agent;
}

function run(words: readonly string[], url: string, fleet: string, user: string = login.user) {
  const env = { CONCLAVE_NATS_USER: user, CONCLAVE_NATS_PASSWORD: login.pass, CONCLAVE_FSYNC: 'always' };
  return conclave([...words, '--servers', url, '--fleet', fleet], { env });
}

/** The doctor's findings about the layout, which must not count in its verdict. */
async function examined(url: string, fleet: string, user?: string) {
  const { stdout } = await run(['doctor', '--json'], url, fleet, user);
  const { findings, verdict } = JSON.parse(stdout);
  const lineOf = (name: string): string | undefined =>
    findings.filter(({ check }) => check === name).map((each) => `${each.verdict} ${each.found}`)[0];
  const names = ['ledger round trip', 'majority', 'zones', 'permissions'];
  expect(verdict).toBe(worstOf(findings.filter(({ check }) => !['majority', 'zones'].includes(check))));
  return Object.fromEntries(names.map((name) => [name, lineOf(name)]));
}

describe('two regions', () => {
  let regions: ConfiguredServers;
  beforeAll(async () => {
    regions = await startTwoRegions({ delayMs: DELAY_MS });
  });
  afterAll(() => regions.stop());

  test("init warns of a ledger whose cluster lacks JetStream's majority, and the doctor mentions it", async () => {
    const { url } = regions.named('west-a');
    const minority =
      "the ledger's cluster east has 1 of the 4 JetStream servers that answered, which is no majority";
    const east = await run(['init', '--ledger-cluster', 'east'], url, 'east');
    expect([east.exitCode, east.stderr]).toEqual([0, expect.stringContaining(minority)]);
    expect((await examined(url, 'east')).majority).toContain(`ok ${minority}`);
    const west = await run(['init', '--ledger-cluster', 'west', '--replicas', '3'], url, 'west');
    expect([west.exitCode, west.stderr]).toEqual([0, expect.not.stringContaining('majority')]);
    // All of west is in one region, so its replicas cannot be spread over several.
    expect(await examined(url, 'west')).toMatchObject({
      majority: "ok the ledger's cluster west has 3 of the 4 JetStream servers that answered",
      zones: undefined,
    });
  });

  test("the status has a far leader's round trip to the ledger, and the doctor mentions it", async () => {
    const { url } = regions.named('east-a');
    const { fleet } = await started({
      servers: url,
      fleet: 'far',
      createLedger: true,
      ledgerPlacement: { cluster: 'west' },
    });
    await until(async () => (await fleet.status()).ledgerRoundTripMs !== undefined);
    expect((await fleet.status()).ledgerRoundTripMs).toBeGreaterThan(1.5 * DELAY_MS);
    expect((await run(['status'], url, 'far')).stdout).toMatch(
      /^round trip +[\d.]+ ms from the leader to the ledger$/m,
    );
    expect((await examined(url, 'far'))['ledger round trip']).toMatch(
      /^ok [\d.]+ ms from the leader, which is long/,
    );
  });
});

describe('three servers in two zones', () => {
  let servers: ConfiguredServers;
  beforeAll(async () => {
    const folder = newFolder();
    for (const [name, zone] of Object.entries({ a: 1, b: 2, c: 1 }))
      writeFileSync(
        join(folder, `${name}.conf`),
        `server_name: ${name}
server_tags: ["AZ:${zone}"]
listen: $NATS_LISTEN
http: $NATS_MONITOR_LISTEN
jetstream { store_dir: $NATS_STORE_DIR, max_file_store: 100GB, sync_interval: always }
cluster { name: trio, listen: $NATS_ROUTE_LISTEN, routes: $NATS_ROUTES }
authorization { users: [
  { user: $NATS_USER, password: $NATS_PASSWORD }
  { user: blind, password: $NATS_PASSWORD, permissions: { publish: { deny: ["$SYS.REQ.ACCOUNT.>"] } } }
] }`,
      );
    servers = await startThreeNodes(folder);
    rmSync(folder, { recursive: true });
  });
  afterAll(() => servers.stop());

  test('the doctor mentions two replicas in one zone, and does not know without the permission', async () => {
    const { url } = servers.named('a');
    const init = await run(['init', '--replicas', '3'], url, 'zones', 'blind');
    expect([init.exitCode, init.stderr]).toEqual([0, expect.not.stringMatching(/STATZ|majority/)]);
    await started({ servers: url, fleet: 'zones', replicas: 3 });
    const seen = await examined(url, 'zones');
    expect(seen.zones).toContain("ok the ledger's replicas on a, c share az:1");
    expect(await examined(url, 'zones', 'blind')).toMatchObject({
      majority: expect.stringMatching(/^unknown /),
      zones: expect.stringMatching(/^unknown /),
      permissions: expect.stringMatching(/^ok /),
    });
  });

  test('an agent of the previous release leads agents with leadNearLedger, and stands by for them', async ({
    skip,
  }) => {
    const release = await oldRelease();
    if (release === null) skip();
    const fleet = 'mixed';
    const old = await started(
      { servers: servers.urls(), fleet, id: 'old', replicas: 3, createLedger: true },
      createRequire(import.meta.url)(release.index).joinFleet,
    );
    const settings = { leadNearLedger: true, preemptTenureMs: 1_000 };
    for (const id of ['a', 'b', 'c'])
      await started({
        servers: servers.named(id).url,
        onlyGivenServers: true,
        fleet,
        id,
        replicas: 3,
        priority: 9,
        settings,
      });
    // The old leader has read their heartbeats.
    await until(async () => (await old.fleet.agents()).filter(({ isStandby }) => isStandby).length === 4);
    await until(async () => (await old.fleet.elect()).leader !== 'old');
    await until(async () => (await old.fleet.agents()).filter(({ isStandby }) => isStandby).length === 4);
    expect((await old.fleet.status()).health).toBe('healthy');
  });
});
