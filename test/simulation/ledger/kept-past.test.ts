/** Ledger retention for viewing the past. The invariants of every purge are in snapshotter.test.ts. */
import { expect, test } from 'vitest';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { settingsFrom, type Settings } from '../../../src/domain/settings/settings.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { ReadReplica } from '../../../src/runtime/reads/read-replica.ts';
import type { SimulatedLedger } from '../../../src/simulation/broker/ledger.ts';
import type { WorldOptions } from '../../../src/simulation/world.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { Stage } from '../behaviours/stage.ts';
import { watchPurges, type AskedPurge } from '../support/purges.ts';

const often = { snapshotEntries: 20, snapshotLookMs: 200 };

async function played(
  settings: Partial<Settings>,
  world: Partial<WorldOptions> = {},
): Promise<{ readonly stage: Stage; readonly ledger: SimulatedLedger; readonly asked: AskedPurge[] }> {
  const stage = new Stage(defaultCharts, 1, { settings: { ...often, ...settings }, world });
  const ledger = stage.world.ledger(stage.fleet.name);
  const asked: AskedPurge[] = [];
  watchPurges(ledger, (each) => asked.push(each));
  stage.join({ a: { priority: 9 }, b: { priority: 5 } });
  await stage.led('a');
  return { stage, ledger, asked };
}

/** One after the other: each is a few entries. */
async function work(stage: Stage, tasks: number, payload: unknown = {}): Promise<void> {
  for (let i = 0; i < tasks; i += 1) {
    const task = await stage.ask(stage.client.submit({ type: 'work', payload }), 60_000);
    await stage.ask(task.result());
  }
}

test('the ledger keeps the configured span of history and purges older entries', async () => {
  const { stage, ledger, asked } = await played({ ledgerKeptMs: 10_000 });
  await work(stage, 60);
  await stage.run(1_000);
  expect(ledger.first).toBe(1);
  expect(ledger.snapshots.complete.length).toBeGreaterThan(3);

  const { sequence: old } = stage.ledger;
  await stage.run(11_000);
  await work(stage, 20);
  await stage.run(1_000);
  expect(ledger.first).toBeGreaterThan(1);
  // The whole retained span can be shown, starting from a snapshot that the ledger continues.
  const oldest = ledger.snapshots.complete.find(({ sequence }) => sequence + 1 >= ledger.first);
  expect(oldest?.sequence).toBeLessThanOrEqual(old);
  expect(asked.filter(({ upTo, covered }) => upTo > covered)).toEqual([]);
});

test('a ledger above half of its size limit is compacted regardless of age', async () => {
  const { stage, ledger, asked } = await played({ endedTasksMax: 10 }, { ledgerBytesMax: 200_000 });
  let most = 0;
  for (let i = 0; i < 30; i += 1) {
    const nextAt = stage.world.now + 50;
    await work(stage, 5, { filler: 'x'.repeat(1_000) });
    most = Math.max(most, ledger.bytes);
    // The peak depends on what is written between two checks, so the rate must not depend on how quick a task is.
    await stage.run(Math.max(0, nextAt - stage.world.now));
  }
  expect(ledger.first).toBeGreaterThan(1);
  expect(most).toBeGreaterThan(100_000);
  // It never comes near to where nothing new is taken.
  expect(most).toBeLessThan(150_000);
  expect(asked.filter(({ upTo, covered }) => upTo > covered)).toEqual([]);
});

test('a full snapshot store drops historical snapshots', async () => {
  const { stage, ledger } = await played({});
  const { snapshots: shelf } = ledger;
  const receive = shelf.receive.bind(shelf);
  shelf.receive = (request) => {
    if (shelf.complete.length < 4) receive(request);
  };
  await work(stage, 60);
  await stage.until('it is full', () => shelf.complete.length === 4);
  const newest = shelf.complete.at(-1)?.sequence ?? 0;
  await work(stage, 40);
  await stage.until(
    'a newer one is there',
    () => (shelf.complete.at(-1)?.sequence ?? 0) > newest + 20,
    120_000,
  );
  expect(stage.checker.problems).toEqual([]);
});

test('an agent starts from a snapshot when the ledger is long', async () => {
  const { stage, ledger } = await played({});
  await work(stage, 90);
  await stage.run(1_000);
  expect(ledger.first).toBe(1);
  expect(await entriesRead(stage, often)).toBeLessThan(100);
  expect(stage.ledger.sequence).toBeGreaterThan(150);
});

test('an agent starts from a snapshot when a short ledger holds very many tasks', async () => {
  const settings = { snapshotEntries: 60 };
  const { stage, ledger } = await played(settings);
  stage.join({ w: { electable: false, slots: 1_000, handlers: { short: () => null } } });
  await stage.stand({ w: 'alive' });
  for (let done = 300; done <= 2_100; done += 300) {
    await stage.ask(stage.client.submitMany(Array.from({ length: 300 }, () => ({ type: 'short' }))));
    await stage.until('they are done', () => stage.ledger.counts.outcomes.completed === done);
  }
  await stage.run(1_000);
  expect(stage.ledger.sequence).toBeLessThan(settings.snapshotEntries);
  expect(ledger.snapshots.complete).toHaveLength(1);
  expect(await entriesRead(stage, settings)).toBeLessThan(stage.ledger.sequence / 2);
});

/** The number of entries that a new process reads to catch up. */
async function entriesRead(stage: Stage, settings: Partial<Settings>): Promise<number> {
  const readReplica = new ReadReplica({
    ...stage.world.host('viewer').ports(stage.fleet.name),
    subjects: subjectsOf(stage.fleet.name),
    settings: settingsFrom(settings),
    log: silentLog,
  });
  let read = 0;
  readReplica.onEntry(() => (read += 1));
  readReplica.start();
  await stage.until('it has caught up', () => readReplica.state.sequence === stage.ledger.sequence);
  expect(canonical(readReplica.state)).toBe(canonical(stage.ledger));
  readReplica.close();
  return read;
}
