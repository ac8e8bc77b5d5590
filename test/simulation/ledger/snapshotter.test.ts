/** When the ledger may be shortened, and how far: ledger rule 7 in docs/internals/design.md. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { settingsFrom } from '../../../src/domain/settings/settings.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import type { SnapshotShelf } from '../../../src/simulation/broker/snapshot-shelf.ts';
import { decodeManifest, encodeManifest } from '../../../src/snapshots/manifest.ts';
import { Stage } from '../behaviours/stage.ts';
import { snapshotterOf } from '../support/snapshotters.ts';
import { watchPurges, type AskedPurge } from '../support/purges.ts';
import { seedsOf } from '../../support/sample.ts';

/** It begins when it is told to. */
const patient = settingsFrom({ snapshotEntries: 1_000, snapshotLookMs: 200, ledgerKeptMs: 0 });
const often = { snapshotEntries: 20, snapshotLookMs: 200, ledgerKeptMs: 0 };

async function worked(count: number, settings: object = {}): Promise<Stage> {
  const stage = new Stage(defaultCharts, 1, { settings });
  await work(stage, count);
  return stage;
}

async function work(stage: Stage, count: number): Promise<void> {
  stage.join({ a: { priority: 9 }, b: { priority: 5 } });
  await stage.led('a');
  await finish(stage, count);
}

async function finish(stage: Stage, count: number): Promise<void> {
  for (let i = 0; i < count; i += 1) {
    const task = await stage.ask(stage.client.submit({ type: 'work', payload: {} }));
    await stage.ask(task.result());
  }
}

test('a state that has not settled is not saved', async () => {
  const stage = await worked(10);
  const { snapshots } = stage.world.ledger(stage.fleet.name);
  let isSettled = false;
  const snapshotter = snapshotterOf(stage, { settings: patient, isSettled: () => isSettled });
  snapshotter.urge();
  await stage.run(2_000);
  expect(snapshots.complete).toEqual([]);
  isSettled = true;
  snapshotter.urge();
  await stage.run(2_000);
  expect(snapshots.complete.length).toBeGreaterThan(0);
  snapshotter.close();
});

test('without a leader, only a full ledger is compacted', async () => {
  const stage = await worked(10);
  const ledger = stage.world.ledger(stage.fleet.name);
  const snapshotter = snapshotterOf(stage, { settings: patient, isVacant: () => true });
  // There is no leader, and no other process can compact.
  stage.fleet.kill('a');
  stage.world.host('b').pause();
  snapshotter.start();
  await stage.run(3_000);
  expect(ledger.snapshots.complete).toEqual([]);
  ledger.limitBytes(Math.floor(ledger.bytes * 1.1));
  await stage.run(3_000);
  expect(ledger.first).toBeGreaterThan(1);
  snapshotter.close();
});

test('purges only entries that the older of two snapshots covers', async () => {
  const stage = new Stage(defaultCharts, 1, { settings: often });
  const asked: AskedPurge[] = [];
  watchPurges(stage.world.ledger(stage.fleet.name), (each) => asked.push(each));
  await work(stage, 90);
  await stage.run(1_000);
  await finish(stage, 30);
  await stage.run(1_000);
  expect(asked.length).toBeGreaterThan(1);
  expect(asked.filter(({ upTo, covered }) => upTo > covered)).toEqual([]);
  const { first, snapshots } = stage.world.ledger(stage.fleet.name);
  const [older, newer, ...more] = snapshots.complete.map(({ sequence }) => sequence);
  // One more where both saved one entry at once.
  expect(more).toEqual(more.length === 0 ? [] : [newer]);
  expect(newer).toBeGreaterThan(older ?? Infinity);
  expect(first).toBeGreaterThan(1);
  expect(first - 1).toBeLessThanOrEqual(older ?? 0);
});

test.each(seedsOf({ large: 5, small: 2 }))(
  'two snapshotters that save the same sequence at once leave two snapshots, urgent or not: seed %i',
  async (seed) => {
    const stage = new Stage(defaultCharts, seed, { settings: patient });
    const ledger = stage.world.ledger(stage.fleet.name);
    const asked: AskedPurge[] = [];
    watchPurges(ledger, (each) => asked.push(each));
    await work(stage, 10);
    const calm = snapshotterOf(stage, { settings: settingsFrom(often) });
    const hurried = snapshotterOf(stage, {
      ...stage.world.host('hurried').ports(stage.fleet.name),
      settings: patient,
    });
    for (const round of [1, 2]) {
      calm.look();
      await stage.until('a snapshot', () => ledger.snapshots.complete.length === round);
      await stage.run(1_000);
      await finish(stage, 10);
    }
    calm.look();
    hurried.urge();
    await stage.until('a purge by each', () => asked.length >= 3);
    await stage.run(1_000);
    expect(asked.filter(({ upTo, covered }) => upTo > covered)).toEqual([]);
    expect(ledger.snapshots.complete.length).toBeGreaterThan(1);
    calm.close();
    hurried.close();
  },
);

/** Ways in which a store silently corrupts a snapshot. Each returns a function that undoes it. */
const breakages: readonly (readonly [string, (shelf: SnapshotShelf) => () => void])[] = [
  [
    'changes a byte',
    (shelf) => {
      const receive = shelf.receive.bind(shelf);
      shelf.receive = (request) => {
        receive(request.chunk === null ? request : { ...request, data: other(request.data) });
      };
      return () => (shelf.receive = receive);
    },
  ],
  [
    'loses a chunk',
    (shelf) => {
      const part = shelf.part.bind(shelf);
      const find = shelf.find.bind(shelf);
      // The chunk is lost at its first read, after the save has seen it.
      const lost = new Set<string>();
      shelf.part = (which) => {
        if (which.chunk === null) return part(which);
        lost.add(which.name);
        return null;
      };
      shelf.find = (only) => {
        const found = find(only);
        return {
          ...found,
          parts: found.parts.filter(({ name, chunk }) => chunk === null || !lost.has(name)),
        };
      };
      return () => Object.assign(shelf, { part, find });
    },
  ],
  [
    'returns different bytes with a matching hash',
    (shelf) => {
      const receive = shelf.receive.bind(shelf);
      const hash = createHash('sha256');
      shelf.receive = (request) => {
        const manifest = request.chunk === null ? decodeManifest(request.data) : null;
        if (manifest === null) {
          const data = other(request.data);
          hash.update(data);
          receive({ ...request, data });
        } else
          receive({ ...request, data: encodeManifest({ ...manifest, hash: hash.copy().digest('hex') }) });
      };
      return () => (shelf.receive = receive);
    },
  ],
];

/** Data of the same length with another last byte. */
function other(data: Uint8Array): Uint8Array {
  return data.map((byte, i) => (i === data.length - 1 ? byte ^ 0xff : byte));
}

test.each(breakages)(
  'when the store %s, nothing is purged, and the snapshot is dropped and retaken later',
  async (_, breakIt) => {
    const stage = await worked(40);
    const ledger = stage.world.ledger(stage.fleet.name);
    const mend = breakIt(ledger.snapshots);
    const reasons: unknown[] = [];
    const warn = (fields: object): void => void reasons.push((fields as { reason?: unknown }).reason);
    const snapshotter = snapshotterOf(stage, { settings: patient, log: { ...silentLog, warn } });
    snapshotter.start();
    snapshotter.urge();
    await stage.until('it says so twice', () => reasons.length >= 2);
    for (const reason of reasons) expect(reason).toContain('could not be read back intact');
    expect([ledger.first, ledger.snapshots.names]).toEqual([1, []]);
    mend();
    await stage.until('the purge', () => ledger.first > 1);
    expect(ledger.snapshots.complete).toHaveLength(2);
    snapshotter.close();
  },
);

test('a saved snapshot that cannot be found yet causes neither a purge nor a drop', async () => {
  const stage = await worked(40);
  const ledger = stage.world.ledger(stage.fleet.name);
  const { snapshots: shelf } = ledger;
  const reasons: unknown[] = [];
  const warn = (fields: object): void => void reasons.push((fields as { reason?: unknown }).reason);
  const snapshotter = snapshotterOf(stage, { settings: patient, log: { ...silentLog, warn } });
  const part = shelf.part.bind(shelf);
  shelf.part = () => null;
  snapshotter.start();
  snapshotter.urge();
  await stage.until('it says so', () => reasons.length > 0);
  expect(String(reasons[0])).toContain('but cannot read it');
  expect(ledger.first).toBe(1);
  expect(shelf.complete).toHaveLength(1);
  shelf.part = part;
  await stage.until('the purge', () => ledger.first > 1);
  snapshotter.close();
});
