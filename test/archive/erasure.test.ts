/** What was deleted or dropped leaves all three streams within two days. */
import { expect, test } from 'vitest';
import { defineActor, defineWorkflow } from '../../src/index.ts';
import { summaryBytes } from '../../src/runtime/archive/summary.ts';
import { decodeEntry } from '../../src/wire/encoding/entry.ts';
import { smallSettings } from '../simulation/support/value-fleet.ts';
import { DAY, HOUR, stage } from '../simulation/support/workflow-stage.ts';
import { eager } from './support/fleet.ts';
import { streamsWith } from './support/stored-bytes.ts';

const settings = { ...smallSettings, ...eager, snapshotLookMs: 500, valueGraceMs: HOUR, snapshotEntries: 4 };
/** Without a cleanup, the runs of one cancellation end together. */
const handlers = [
  defineWorkflow('order', { cleanup: false }).handle(async ({ payload }, { step, receive }) => {
    await step('note', () => payload);
    await receive('never');
  }),
];
const times = (length, make) => Array.from({ length }, (_, i) => make(i));

async function start(more = {}) {
  const staged = await stage(handlers, { settings: { ...settings, ...more } });
  const ledger = staged.world.ledger('default');
  const passEach = async (count, ms) => {
    for (let i = 0; i < count; i += 1) await staged.pass(ms);
  };
  /** Their runs share one block, of which too little is deleted for a rewrite to pay. */
  const archive = async (secrets) => {
    const texts = [...secrets, ...times(12, (i) => `innocent-${i}`)];
    const tasks = await staged.fleet.submitMany(
      texts.map((text) => ({ type: 'order', name: text, payload: text, tags: [text] })),
    );
    await passEach(3, 1_000);
    await staged.fleet.cancelMany({ type: 'order' });
    await passEach(3, 1_000);
    expect((await staged.fleet.status()).archive).toMatchObject({ runs: texts.length, blocks: 1 });
    return tasks.map(({ id }) => id);
  };
  return { ...staged, ledger, passEach, archive, holders: (text) => streamsWith(ledger, text) };
}

test('a run, with the dead copies of its recalls', async () => {
  const { fleet, archive, holders, passEach, report } = await start();
  const ids = await archive(['secret-by-id', 'secret-by-tag', 'secret-recalled']);
  await fleet.submit({ type: 'order', name: 'secret-recalled', once: true });
  await passEach(5, 1_000);
  expect(holders('secret')).toEqual(['ledger', 'snapshots', 'values']);
  await fleet.delete(ids[0]);
  for (const tag of ['secret-by-tag', 'secret-recalled']) await fleet.deleteMany({ tag });
  await passEach(48, HOUR);
  expect([holders('secret'), holders('innocent')]).toEqual([[], ['values']]);
  expect((await fleet.task(ids[3])).payload).toBe('innocent-0');
  expect(report().problems).toEqual([]);
});

test('a run whose block could not be read at first', async () => {
  const { fleet, archive, holders, passEach, ledger, joinFleet, hostOf } = await start();
  const ids = await archive(['secret']);
  await fleet.deleteMany({ tag: 'secret' });
  await joinFleet({ id: 'standby', settings });
  await passEach(3, 1_000);
  ledger.failReads(['values']);
  hostOf('leader').crash();
  await passEach(3, DAY);
  expect(holders('secret')).toEqual(['values']);
  ledger.recoverReads();
  await passEach(3, HOUR);
  expect([holders('secret'), (await fleet.task(ids[1])).payload]).toEqual([[], 'innocent-0']);
});

test('an archived answer, although its key lives on and is repeated', async () => {
  const { fleet, holders, passEach, worker, report, ledger } = await start({ idempotencyWindowMs: 7 * DAY });
  const vault = defineActor('vault', {
    state: () => ({}),
    methods: { open: (_, text: string) => `answer-${text}` },
  });
  await worker('bob', [vault.handle()]);
  const open = (name, idempotencyKey) => fleet.actor(vault, name).call('open', name, { idempotencyKey });
  await Promise.all(['ann', 'bob', 'cas'].flatMap((name) => [open(name, 'one'), open(name, 'two')]));
  await passEach(10, 60_000);
  expect((await fleet.status()).archive.keys).toBe(6);
  expect(holders('answer-ann')).toContain('values');
  const [{ id }] = (await fleet.tasks({ name: 'ann' })).tasks;
  await fleet.cancel(id, { force: true });
  await fleet.delete(id);
  await passEach(5, HOUR);
  await expect(open('ann', 'one')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  const { row } = ledger.entries
    .flatMap(({ data }) => decodeEntry(data).events)
    .findLast((event) => event.type === 'archive.recalled' && event.row.kind === 'key');
  expect(row).not.toHaveProperty('answer');
  await passEach(43, HOUR);
  expect([holders('answer-ann'), await open('bob', 'one'), report().problems]).toEqual([
    [],
    'answer-bob',
    [],
  ]);
});

test("the hashes of a run's name and tags, in an index record", async () => {
  const { fleet, holders, passEach, ledger } = await start();
  await fleet.submitMany(times(70, (i) => ({ type: `odd${Math.max(i, 3)}`, name: `n-${i}` })));
  await fleet.cancelMany({ all: true });
  await passEach(5, 1_000);
  const { summary } = ledger.entries
    .flatMap(({ data }) => decodeEntry(data).events)
    .find((event) => event.type === 'archive.written' && event.block.type === 'odd3');
  expect(holders(summaryBytes(summary))).toEqual(['values']);
  await fleet.deleteMany({ name: 'n-0' });
  // The simulation skips idle time sooner once a task waits.
  await fleet.submit({ type: 'order' });
  await passEach(48, HOUR);
  expect([holders(summaryBytes(summary)), holders(summary)]).toEqual([[], []]);
});

test.each([
  ['its keepMs, from memory', { settings: {}, task: { type: 'echo', keepMs: 60_000 } }],
  ['its age, from the archive', { settings: { endedRunsMs: HOUR }, task: { type: 'order' } }],
])('a task that is dropped for %s', async (_, { settings: more, task }) => {
  const { fleet, holders, passEach, report } = await start(more);
  const { id } = await fleet.submit({ ...task, payload: 'secret'.repeat(5_000) });
  const kept = await fleet.submit({ type: 'order', payload: 'innocent' });
  await passEach(3, 1_000);
  await fleet.cancel(id);
  await passEach(3, 1_000);
  expect(holders('secret')).toContain('values');
  await passEach(50, HOUR);
  expect([holders('secret'), (await fleet.task(kept.id)).payload]).toEqual([[], 'innocent']);
  expect(report().problems).toEqual([]);
});

test('a proposal that is dropped is erased', async () => {
  const { fleet, holders, passEach } = await start({ decidedProposalsMs: HOUR });
  await fleet.submit({ type: 'order' });
  await fleet.propose({ type: 'ask', data: 'secret', people: ['ann'], timeoutMs: 1_000 });
  await passEach(50, HOUR);
  expect(holders('secret')).toEqual([]);
});
