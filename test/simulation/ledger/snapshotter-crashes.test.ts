/**
 * Kills a snapshot's writer at each step in turn: before its first chunk, between chunks, before and after its manifest, before
 * dropping older snapshots, and before and after the purge. The next snapshotter must recover.
 */
import { expect, test } from 'vitest';
import { settingsFrom } from '../../../src/domain/settings/settings.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import type { SimulatedLedger } from '../../../src/simulation/broker/ledger.ts';
import { Stage } from '../behaviours/stage.ts';
import { snapshotterOf } from '../support/snapshotters.ts';

/** The agents of the fleet shorten nothing themselves. */
const patient = { snapshotEntries: 100_000, ledgerKeptMs: 0 };

/** Until its snapshotter is done; later ones find snapshots. */
const passes: readonly (readonly [string, number])[] = [
  ['of its first snapshots', 0],
  ['of a third snapshot', 1],
];

test.each(passes)('the next snapshotter recovers from a crash at any step %s', async (_, earlier) => {
  const deaths: string[] = [];
  for (let nth = 1; ; nth += 1) {
    const stage = await started();
    for (let pass = 0; pass < earlier; pass += 1) await shortened(stage, `earlier-${pass}`);
    const died = await diesAt(stage, nth);
    if (died === null) break;
    deaths.push(died);
    await expectWhole(stage);
  }
  expect(deaths).toContain('chunk 1');
  expect(phasesOf(deaths)).toEqual(
    earlier === 0 ? [...save, ...save.slice(1), 'purge'] : [...save, 'drop', 'purge'],
  );
});

/** A look at what is there, or what is gone; what was stored is looked at in the end, and read back. */
const save = ['look', 'chunk', 'manifest', 'look'];

/** Without the number of a chunk; the same one after the other is one, and the look that ends a save begins the next. */
function phasesOf(deaths: readonly string[]): string[] {
  const phases = deaths.map((step) => step.replace(/ .*/, ''));
  return phases.filter((phase, i) => phase !== phases[i - 1]);
}

async function started(): Promise<Stage> {
  const stage = new Stage(defaultCharts, 1, { settings: patient, world: { snapshotChunkBytes: 1_000 } });
  stage.join({ a: { priority: 9 }, b: { priority: 5 } });
  await stage.led('a');
  await work(stage);
  return stage;
}

async function work(stage: Stage): Promise<void> {
  for (let i = 0; i < 3; i += 1) {
    const task = await stage.ask(stage.client.submit({ type: 'work', payload: {} }));
    await stage.ask(task.result());
  }
  await stage.until(
    'b has read it',
    () => stage.node('b').elector?.replica.state.sequence === ledgerOf(stage).last,
  );
}

function ledgerOf(stage: Stage): SimulatedLedger {
  return stage.world.ledger(stage.fleet.name);
}

/** A snapshotter on this host does all its work. */
async function shortened(stage: Stage, host: string): Promise<void> {
  const { first } = ledgerOf(stage);
  await work(stage);
  const snapshotter = snapshotterOn(stage, host);
  snapshotter.urge();
  await stage.until('the purge', () => ledgerOf(stage).first > first);
  snapshotter.close();
}

function snapshotterOn(stage: Stage, host: string, onPurged: () => void = () => undefined) {
  const info = (_: object, what: string): void => {
    if (what === 'ledger purged') onPurged();
  };
  const ports = stage.world.host(host).ports(stage.fleet.name);
  return snapshotterOf(stage, { ...ports, settings: settingsFrom(patient), log: { ...silentLog, info } });
}

/** It dies when its nth request arrives, which is not done. Says which that was; null: it had done all before. */
async function diesAt(stage: Stage, nth: number): Promise<string | null> {
  await work(stage);
  const host = stage.world.host('keeper');
  let steps = 0;
  let died: string | null = null;
  const heal = intercept(ledgerOf(stage), (step) => {
    steps += 1;
    if (steps !== nth) return died === null;
    died = step;
    host.crash();
    return false;
  });
  let isDone = false;
  const snapshotter = snapshotterOn(stage, 'keeper', () => (isDone = true));
  snapshotter.urge();
  await stage.until('it dies or is done', () => died !== null || isDone);
  heal();
  return died;
}

/** `mayPass`: asked of each request to the store of snapshots, and of each purge. */
function intercept(ledger: SimulatedLedger, mayPass: (step: string) => boolean): () => void {
  const { snapshots: shelf } = ledger;
  const [receive, read, remove, purge] = [
    shelf.receive.bind(shelf),
    shelf.read.bind(shelf),
    shelf.remove.bind(shelf),
    ledger.purge.bind(ledger),
  ];
  shelf.receive = (request) => {
    const { chunk } = request;
    if (mayPass(chunk === null ? 'manifest' : `chunk ${chunk}`)) receive(request);
  };
  shelf.read = (look) => (mayPass('look') ? read(look) : null);
  shelf.remove = (name, which) => (mayPass('drop') ? remove(name, which) : null);
  ledger.purge = (upTo) => (mayPass('purge') ? purge(upTo) : null);
  return () => {
    Object.assign(shelf, { receive, read, remove });
    Object.assign(ledger, { purge });
  };
}

/** Checks that two valid snapshots cover the purged entries, a new process gets the right state, and the next snapshotter works. */
async function expectWhole(stage: Stage): Promise<void> {
  const ledger = ledgerOf(stage);
  const covered = (): number => ledger.snapshots.complete.at(-2)?.sequence ?? 0;
  expect(ledger.first - 1).toBeLessThanOrEqual(covered());
  stage.join({ z: {} });
  await stage.until('z follows', () => stage.fleet.nodes.get('z')?.elector?.isStandby === true);
  const known = stage.node('z').elector?.replica.state;
  await stage.until('z has read all', () => known?.sequence === ledger.last);
  expect(canonical(known ?? stage.ledger)).toBe(canonical(stage.ledger));
  await shortened(stage, 'next');
  expect(ledger.first - 1).toBeLessThanOrEqual(covered());
  expect(ledger.snapshots.complete).toHaveLength(2);
  expect(stage.checker.problems).toEqual([]);
}
