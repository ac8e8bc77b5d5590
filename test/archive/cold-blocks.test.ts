/** The blocks of cold rows: their merging, their index, their share of the stream, and the scan of many. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { spaceFinding } from '../../src/cli/doctor/check-values.ts';
import { charts } from '../../actors/table.ts';
import { applyEntry } from '../../src/domain/fleet/apply.ts';
import { Directory } from '../../src/runtime/archive/directory.ts';
import { EXAMINED_AT_ONCE } from '../../src/runtime/reads/indexes/run-details.ts';
import { StorageSurvey } from '../../src/runtime/reads/storage/storage-survey.ts';
import { copyOf } from '../../src/runtime/reads/past/copies.ts';
import { emptyState } from '../../src/domain/fleet/empty-state.ts';
import { ArchiveStore } from '../../src/runtime/leader/values/archive-store.ts';
import { StreamKeeper } from '../../src/runtime/leader/values/stream-keeper.ts';
import { decodeBlock, decodeRow, encodeBlock, openBlock } from '../../src/wire/encoding/block.ts';
import { times } from '../simulation/support/request-fleet.ts';
import { SECOND } from '../simulation/support/value-fleet.ts';
import { account, coldFleet, inbox } from './support/cold-fleet.ts';

const GIB = 2 ** 30;
const often = { snapshotLookMs: SECOND };
const REMINDER_MS = 50 * SECOND;
const coldBlocks = ({ blocks }) => [...blocks.values()].filter(({ kind }) => kind === 'cold');

/** Each is in a block of its own, and every other has a reminder. */
async function accounts({ fleet, state, pass }, count) {
  const actors = times(count).map((number) => fleet.actor(account, `a${number}`));
  for (const [number, actor] of actors.entries()) {
    await actor.call('deposit', number);
    if (number % 2 === 1) await actor.call('remind', { delayMs: REMINDER_MS });
    while (state.coldTasks <= number) await pass(250);
  }
  return actors;
}

test('small and half-dead blocks are merged, and their tasks keep their states and reminders', async () => {
  const stage = await coldFleet({ settings: often });
  const { fleet, state, pass, events } = stage;
  const actors = await accounts(stage, 8);
  await pass(3 * SECOND);
  expect(coldBlocks(state)).toMatchObject([{ rows: 8, liveRows: 8 }]);
  expect((await fleet.tasks({ type: 'account' })).total).toBe(8);
  await Promise.all(actors.slice(0, 5).map((actor) => actor.call('deposit', 10)));
  await pass(5 * SECOND);
  expect(coldBlocks(state).filter(({ rows, liveRows }) => liveRows < rows)).toEqual([]);
  expect((await fleet.tasks({ type: 'account' })).tasks.map(({ name }) => name)).toEqual(
    times(8).map((number) => `a${number}`),
  );
  const merges = events('archive.written').length;
  await pass(5 * SECOND);
  expect(events('archive.written')).toHaveLength(merges);
  await pass(REMINDER_MS);
  expect(await Promise.all(actors.map(async (actor) => (await actor.state()).balance))).toEqual(
    times(8).map((number) => number + (number < 5 ? 10 : 0) + (number % 2)),
  );
});

test('a directory stops waiting for the blocks that are merged while it loads', async () => {
  const stage = await coldFleet({ settings: often });
  await accounts(stage, 7);
  const replica = { state: copyOf(stage.state) };
  const [directory, known] = [new Directory(replica), stage.entries.length];
  expect(directory.missing.size).toBe(7);
  await stage.coldAccount('last');
  await stage.pass(3 * SECOND);
  for (const entry of stage.entries.slice(known)) {
    applyEntry(replica.state, entry, replica.state.sequence + 1, charts);
    for (const event of entry.events) directory.observe(event);
  }
  expect([coldBlocks(replica.state).length, directory.missing.size]).toEqual([1, 0]);
});

test('a task that is recalled while its block is merged is live only once', async () => {
  const write = Reflect.get(ArchiveStore.prototype, 'write');
  const spy = vi.spyOn(ArchiveStore.prototype, 'write').mockImplementation(function (groups, decide, how) {
    const recallFirst = (context, blocks) => {
      if (how?.isMerge === true) context.emit({ type: 'archive.recalled', ...blocks[0].items[0] });
      decide(context, blocks);
    };
    return write.call(this, groups, recallFirst, how);
  });
  onTestFinished(() => spy.mockRestore());
  const stage = await coldFleet({ settings: often });
  const { fleet, state, pass, events } = stage;
  await accounts(stage, 8);
  await pass(5 * SECOND);
  expect(events('archive.written').find(({ moved }) => moved > 0)).toMatchObject({
    block: { rows: 8, liveRows: 7 },
  });
  expect(state.coldTasks).toBe(8);
  expect((await fleet.tasks({ type: 'account' })).total).toBe(8);
});

test('a count is exact while its tasks are recalled, go cold and are merged', async () => {
  const stage = await coldFleet({ settings: often });
  const { fleet, pass, events } = stage;
  const actors = await accounts(stage, 7);
  const totals = new Set();
  // Each count has a filter of its own, and so a new scan, which takes a slice for each block.
  for (const round of times(120)) {
    const call = round % 3 === 0 ? actors[round % 7].call('deposit') : null;
    totals.add((await fleet.countTasks({ type: 'account', since: round })).total);
    totals.add((await fleet.countTasks({ type: 'account' })).total);
    await call;
    await pass(150);
  }
  expect([...totals]).toEqual([7]);
  expect(stage.recalls().length).toBeGreaterThan(20);
  expect(events('archive.written').length).toBeGreaterThan(20);
});

test('the storage, the status and a check include the cold tasks', async () => {
  const { fleet, state, coldAccount, cooled, recalls } = await coldFleet();
  await coldAccount('one');
  await cooled((await fleet.submit({ type: 'inbox', payload: 0 })).id);
  const { types, other } = await fleet.storage();
  expect(types.map(({ type, tasks }) => `${tasks} ${type}`).sort()).toEqual(['1 account', '1 inbox']);
  expect(types[0].streamBytes + types[1].streamBytes).toBe(state.coldBytes);
  expect(other.streamBytes).toBe(0);
  expect((await fleet.status()).tasks.total).toBe(2);
  expect(await fleet.check([account.handle(), inbox])).toMatchObject({
    counts: { follows: 1 },
    instances: { checked: 1 },
  });
  expect(recalls()).toEqual([]);
});

test('storage counts a task once if it goes cold during the survey', async () => {
  const { fleet, state, cooled } = await coldFleet();
  await Promise.all(times(EXAMINED_AT_ONCE).map(() => fleet.submit({ type: 'unhandled' })));
  await fleet.pause('type:account');
  await fleet.actor(account, 'one').send('deposit');
  await cooled();
  const [slices, views] = [[], []];
  const clock = { setTimeout: (next) => slices.push(next) };
  new StorageSurvey({ state: () => state }).request(clock, (view) => views.push(view));
  expect(views).toEqual([]);
  await fleet.resume('type:account');
  await cooled((await fleet.named('account', 'one').current()).id);
  for (const next of slices) next();
  expect(views[0].types.find(({ type }) => type === 'account').tasks).toBe(1);
});

test('a list is refused while the directory lacks a block, and never leaves its tasks out', async () => {
  const stage = await coldFleet({ settings: { snapshotEntries: 2, snapshotLookMs: 500 } });
  const { fleet, ledger, ask } = stage;
  await stage.coldAccount('one');
  await stage.restartUnread();
  expect(JSON.stringify(await ask('api.tasks', { type: 'account' }))).toContain('LIMIT_REACHED');
  expect((await fleet.tasks({ status: 'failed' })).total).toBe(0);
  ledger.recoverReads();
  expect((await fleet.tasks({ type: 'account' })).total).toBe(1);
});

test.each([1, 16, 17, 128])('each of %i cold rows can be read by itself, in any order', (count) => {
  const rows = times(count).map((number) => ({
    kind: 'cold',
    id: `t${number}`,
    task: ['x'.repeat(number * 20)],
  }));
  const data = encodeBlock(rows);
  const [block, order] = [openBlock(data), times(count).map((i) => (i * 37) % count)];
  expect(decodeBlock(data).map(decodeRow)).toEqual(rows);
  expect(order.map((index) => decodeRow(block.encodedRowAt(index)))).toEqual(order.map((i) => rows[i]));
  expect(block.encodedRowAt(count)).toBeUndefined();
});

test('doctor warns from half of the stream on, with the command and the memory of the broker', () => {
  const findingAt = (coldBytes) =>
    spaceFinding(
      'VALUES',
      { bytes: coldBytes, bytesMax: 4 * GIB },
      { ...emptyState(), coldTasks: 1e7, coldBytes, liveValueBytes: coldBytes },
    );
  expect(findingAt(2 * GIB)).toMatchObject({
    verdict: 'ok',
    found: expect.stringContaining('2.6 GiB of memory'),
  });
  expect(findingAt(2.1 * GIB)).toMatchObject({
    verdict: 'warning',
    advice: expect.stringContaining(`nats stream edit VALUES --max-bytes=${8 * GIB}`),
  });
});

test('the blocks for a batch of messages are all read at once', async () => {
  const stage = await coldFleet({ settings: { snapshotLookMs: 600 * SECOND } });
  const actors = await accounts(stage, 12);
  const read = Reflect.get(StreamKeeper.prototype, 'read');
  const reads = { now: 0, most: 0 };
  const spy = vi.spyOn(StreamKeeper.prototype, 'read').mockImplementation(function* (record) {
    reads.most = Math.max(reads.most, (reads.now += 1));
    const data = yield* read.call(this, record);
    reads.now -= 1;
    return data;
  });
  onTestFinished(() => spy.mockRestore());
  await Promise.all(actors.map((actor) => actor.send('deposit')));
  expect(reads.most).toBe(12);
});
