/** What a fleet's status blames when NATS or the ledger cannot be reached: the cause first, and no agent for it. */
import { expect, test } from 'vitest';
import { defaultSettings } from '../../../src/domain/settings/settings.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { ReadReplica } from '../../../src/runtime/reads/read-replica.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { Stage } from '../behaviours/stage.ts';

/** A healthy fleet of three, and a read replica. */
async function stageOf(): Promise<{ stage: Stage; readReplica: ReadReplica }> {
  const stage = new Stage(defaultCharts, 1);
  stage.join({ a: { priority: 3 }, b: {}, c: {} });
  await stage.led('a');
  await stage.stand({ a: 'alive', b: 'alive', c: 'alive' });
  const ports = stage.world.host('viewer').ports(stage.fleet.name);
  const subjects = subjectsOf(stage.fleet.name);
  const readReplica = new ReadReplica({ ...ports, subjects, settings: defaultSettings, log: silentLog });
  readReplica.start();
  await stage.run(5_000);
  expect(readReplica.queries.status()).toMatchObject({ health: 'healthy', reasons: [] });
  return { stage, readReplica };
}

test("a process that loses NATS reports it, keeps agents' last states, and blames none after reconnecting", async () => {
  const { stage, readReplica } = await stageOf();
  stage.world.host('viewer').cut();
  await stage.run(60_000);
  expect(readReplica.queries.status()).toMatchObject({
    health: 'unhealthy',
    reasons: ['the connection to NATS is down; this is the last known state'],
    leader: 'a',
    agents: { alive: 3, suspect: 0 },
  });
  stage.world.host('viewer').heal();
  await stage.until('it is connected', () => readReplica.cutOffBy === null);
  for (let i = 0; i < 100; i++) {
    expect(readReplica.queries.status().reasons).toEqual([]);
    await stage.run(50);
  }
  readReplica.close();
  stage.over();
});

test('an agent that was suspect before the outage stays suspect', async () => {
  const { stage, readReplica } = await stageOf();
  stage.world.host('b').pause();
  await stage.until('it is suspect', () => readReplica.queries.status().reasons.includes('b is suspect'));
  await stage.run(1_500);
  stage.world.host('viewer').cut();
  await stage.until('the loss is noticed', () => readReplica.cutOffBy !== null);
  expect(readReplica.queries.status().reasons.slice(1)).toEqual(['b is suspect']);
  readReplica.close();
});

test('a full ledger disk is reported ahead of the missing leader', async () => {
  const { stage, readReplica } = await stageOf();
  stage.world.ledger(stage.fleet.name).fillDisk();
  const submitted = stage.client.submit({ type: 'work' });
  submitted.catch(() => undefined);
  await stage.until('nobody leads', () => !readReplica.hasLeader, 30_000);
  await stage.run(5_000);
  const [first, second] = readReplica.queries.status().reasons;
  expect(first).toMatch(/^the ledger cannot be used: .+/);
  expect(second).toBe('nobody leads');
  const told = await stage.ask(stage.client.status());
  expect(told.reasons[0]).toMatch(/^the ledger cannot be used: .+/);
  stage.world.ledger(stage.fleet.name).freeDisk();
  await stage.until('it is healthy again', () => readReplica.queries.status().health === 'healthy', 60_000);
  readReplica.close();
});

test('the leader, and without one a standby, names the causes in a header of the status', async () => {
  const { stage, readReplica } = await stageOf();
  const { bus } = stage.world.host('asker').ports(stage.fleet.name);
  const subject = subjectsOf(stage.fleet.name).api('status');
  const causes = async () => {
    const asked = new Promise((resolve) =>
      bus.request({ subject, data: new Uint8Array(0), timeoutMs: 1_000 }, resolve),
    );
    return (await stage.ask(asked)).headers['Conclave-Causes'];
  };
  expect(await causes()).toBeUndefined();
  await stage.ask(stage.client.submit({ type: 'work', requiredCapabilities: ['flying'] }));
  expect(await causes()).toBe('no_capable_agent');
  stage.world.ledger(stage.fleet.name).fillDisk();
  stage.client.submit({ type: 'work' }).catch(() => undefined);
  await stage.until('nobody leads', () => !readReplica.hasLeader, 30_000);
  await stage.run(5_000);
  expect(await causes()).toBe('ledger_unusable,no_leader,no_capable_agent');
  readReplica.close();
});
