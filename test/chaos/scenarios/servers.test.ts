/** Servers of a cluster that are killed or restarted under a fleet at work: the ledger has three copies. */
import { expect, test } from 'vitest';
import type { Entry } from '../../../src/domain/base/events.ts';
import { verifyLedger } from '../../../src/index.ts';
import { withValues } from '../../../src/wire/encoding/codec.ts';
import { recordLedger } from '../../support/ledger-record.ts';
import { withCluster } from '../../support/nats-cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { moveLeaderFrom, servers, untilWhole } from './ledger-replicas.ts';
import {
  expectEachOnce,
  isLong,
  keepWorking,
  leadersOf,
  noHeartbeatTimeout,
  withStage,
  type Scene,
} from './stage.ts';

const cluster = withCluster();
const stage = withStage('servers');
/** A fail-over of the broker's always takes longer than a ledger of one copy would be waited for. */
const settings = { ...noHeartbeatTimeout, appendTimeoutMs: 1_000, appendResignReplicatedMs: PATIENCE_MS };

/** `first` leads; it is connected to `one`. */
async function trio(): Promise<Scene> {
  const scene = await stage.scene(cluster().urls, settings);
  await scene.start({ id: 'first', priority: 3, replicas: 3, servers: cluster().urlOf('one') });
  await Promise.all(
    ['second', 'third'].map((id) => scene.start({ id, replicas: 3, servers: cluster().urls })),
  );
  return scene;
}

test("killing the stream's leading server under load loses nothing and keeps the fleet's leader", async () => {
  const scene = await trio();
  const killed = await moveLeaderFrom('one', cluster(), scene.stream);
  const work = keepWorking(scene.client);
  await work.goesOn();
  await cluster().kill(killed);
  await work.goesOn();
  await cluster().restart(killed);
  await untilWhole(cluster(), scene.stream);
  const report = await expectEachOnce(scene, await work.stop(), cluster().urls);
  expect(leadersOf(report)).toEqual(['1 first']);
});

test('killing and restarting all servers keeps every entry, and the fleet recovers unaided', async () => {
  const scene = await trio();
  const work = keepWorking(scene.client);
  await work.goesOn();
  const record = await recordLedger(cluster().urls, scene.fleet);
  await until(() => record.entries.length > 20);
  const delivered = record.entries.map((entry) => ({ ...entry, events: entry.events.map(withValues) }));
  await Promise.all(servers.map((name) => cluster().kill(name)));
  await Promise.all(servers.map((name) => cluster().restart(name)));
  await work.goesOn();
  await untilWhole(cluster(), scene.stream);
  await expectEachOnce(scene, await work.stop(), cluster().urls);
  expect(record.problems).toEqual([]);
  await record.close();
  const kept: Entry[] = [];
  await verifyLedger({ servers: cluster().urls, fleet: scene.fleet, onEntry: (entry) => kept.push(entry) });
  expect(kept.slice(0, delivered.length)).toEqual(delivered);
});

test.runIf(isLong)('a rolling restart of the servers under load loses nothing', async () => {
  const scene = await trio();
  const work = keepWorking(scene.client);
  for (const name of servers) {
    await work.goesOn();
    await cluster().restart(name);
    await untilWhole(cluster(), scene.stream);
  }
  await work.goesOn();
  await expectEachOnce(scene, await work.stop(), cluster().urls);
});
