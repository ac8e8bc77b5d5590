/** A broker that holds an entry or a snapshot and cannot load it. Nothing is removed or declared lost, and no agent stops. */
import { expect, test } from 'vitest';
import { answerTo, attempt, run } from '../../../src/coroutine.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import type { Settings } from '../../../src/domain/settings/settings.ts';
import { StoredSnapshots } from '../../../src/runtime/ledger/stored-snapshots.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { LedgerSource } from '../../../src/runtime/reads/past/ledger-source.ts';
import { verifyEntries } from '../../../src/sdk/ledger/verify-entries.ts';
import { Stage } from '../behaviours/stage.ts';

const often = { snapshotEntries: 20, snapshotLookMs: 200, ledgerKeptMs: 0 };
/** Several times as long as a replica looks for a snapshot that covers a gap. */
const FAULT_MS = 30_000;

/** A fleet of one agent that has run some tasks. With `often`, the start of its ledger is purged. */
async function worked(settings: Partial<Settings>) {
  const stage = new Stage(defaultCharts, 1, { settings });
  stage.join({ a: { priority: 9, slots: 4 } });
  await stage.led('a');
  const ledger = stage.world.ledger(stage.fleet.name);
  const work = async (): Promise<void> => {
    const task = await stage.ask(stage.client.submit({ type: 'work', payload: {} }));
    await stage.ask(task.result());
    await stage.run(500);
  };
  do await work();
  while (settings === often && ledger.first === 1);
  await stage.run(3_000);
  const ports = stage.world.host('reader').ports(stage.fleet.name);
  const verify = () => stage.ask(verifyEntries(new LedgerSource(ports.ledger), {}));
  return { stage, ledger, ports, work, verify };
}

type Worked = Awaited<ReturnType<typeof worked>>;

const faults = {
  'no snapshot can be read': {
    settings: often,
    begin: ({ ledger }: Worked) => ledger.failReads(['snapshots']),
  },
  'the chunks of the snapshots are damaged': {
    settings: often,
    begin: ({ ledger }: Worked) => ledger.snapshots.reads.damage(chunksOf(ledger.snapshots.names), 1),
  },
  'an entry is damaged': { settings: {}, begin: ({ ledger }: Worked) => ledger.stream.reads.damage([2], 1) },
};
const cases = Object.entries(faults);

const chunksOf = (names: readonly string[]): string[] => names.map((name) => `${name}.0`);

test.each(cases)(
  'an agent that starts while %s waits, and then catches up',
  async (_, { settings, begin }) => {
    const fleet = await worked(settings);
    const { stage } = fleet;
    begin(fleet);
    stage.join({ b: { priority: 1 } });
    await stage.run(1);
    const replica = stage.fleet.nodes.get('b')?.elector?.replica;
    await stage.run(FAULT_MS);
    expect([replica?.isBroken, (replica?.state.sequence ?? 0) < 2]).toEqual([false, true]);
    stage.world.heal();
    await stage.run(10_000);
    expect(replica && canonical(replica.state)).toBe(canonical(stage.ledger));
  },
);

test.each(cases)('verify reports no loss while %s', async (_, { settings, begin }) => {
  const fleet = await worked(settings);
  begin(fleet);
  await expect(fleet.verify()).rejects.toMatchObject({
    code: 'NO_NATS',
    message: expect.stringContaining('cannot read'),
  });
  fleet.stage.world.heal();
  expect(await fleet.verify()).toMatchObject({ problems: [] });
});

test('verify names an unreadable last entry instead of waiting for it', async () => {
  const { stage, ledger, verify } = await worked({});
  const { sequence } = stage.ledger;
  ledger.stream.reads.damage([sequence], 1);
  await expect(verify()).rejects.toThrow(`holds entry ${sequence} of the ledger, but cannot read it`);
});

test('a snapshot whose chunk cannot be read is neither relied on nor dropped', async () => {
  const { stage, ledger, ports } = await worked(often);
  const snapshots = ledger.snapshots.complete;
  ledger.snapshots.reads.damage(chunksOf(ledger.snapshots.names), 1);
  const stored = new StoredSnapshots({ log: silentLog, clock: ports.clock });
  const of = { genesis: stage.ledger.genesis, snapshots, held: [], isUrged: () => false };
  function* sort() {
    const outcome = yield* answerTo(ports.ledger.connect.bind(ports.ledger));
    return outcome.kind === 'opened' ? yield* stored.sort(outcome.connection.snapshots, of) : null;
  }
  const sorted = await stage.ask(new Promise((resolve) => run(attempt(sort()), resolve)));
  expect([snapshots.length, sorted]).toEqual([2, { kept: [], useless: [] }]);
});

test('a leader that cannot read its unacknowledged entry does not take it for that of another', async () => {
  const { stage, ledger, work } = await worked({});
  const { term } = stage.ledger;
  ledger.swallowNextAck('a');
  ledger.failReads(['ledger']);
  stage.world.after(2_500, () => ledger.recoverReads());
  await work();
  await stage.run(10_000);
  expect(stage.ledger.term).toBe(term);
});
