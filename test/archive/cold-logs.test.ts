/** Cold rows whose long logs stay in their packs: reading, compaction, eviction and losses. */
import { afterEach, expect, test, vi } from 'vitest';
import { Abandoned } from '../../src/coroutine.ts';
import { ArchiveStore } from '../../src/runtime/leader/values/archive-store.ts';
import { times } from '../simulation/support/request-fleet.ts';
import { smallSettings } from '../simulation/support/value-fleet.ts';
import { accountWith, coldFleet, HOUR } from './support/cold-fleet.ts';
import { streamsWith } from './support/stored-bytes.ts';

afterEach(() => vi.restoreAllMocks());

const diary = accountWith({ methods: { write: ({ state }) => (state.balance += 1) } });
const CALLS = 20;
/** With the start. */
const ITEMS = CALLS + 1;

async function diaries(names, { calls = CALLS, hasOlderMessage = false, ...options } = {}) {
  const stage = await coldFleet({ machines: [diary.handle()], skipsIdleTime: true, ...options });
  const { fleet, state, pass, cooled } = stage;
  if (hasOlderMessage) await fleet.submit({ type: 'unhandled', payload: 'x'.repeat(10_000) });
  const actors = names.map((name) => fleet.actor(diary, name));
  for (const i of times(calls))
    await Promise.all(actors.map((actor, n) => actor.call('write', `${names[n]} ${i}`.padEnd(200, '.'))));
  const ids = await Promise.all(names.map(async (name) => (await fleet.named('account', name).current()).id));
  if (options.mode === undefined) await cooled(...ids);
  const historyOf = async (n) => (await actors[n].history({ limit: 100 })).entries;
  const coldPacks = () => [...state.packs.values()].filter(({ coldBytes }) => coldBytes > 0);
  /** The leader's passes follow the monotonic clock, which stands still while idle time is skipped. */
  const wait = async (seconds) => {
    const { idlePolicy } = stage.world;
    const { quietMsMin } = idlePolicy;
    idlePolicy.quietMsMin = Infinity;
    await pass(seconds * 1_000);
    idlePolicy.quietMsMin = quietMsMin;
  };
  /** Six hours after a deletion, the leader compacts the whole stream. */
  const compact = async (id) => {
    const { last } = state.valueStream;
    const ended = id ?? (await fleet.submit({ type: 'echo' })).id;
    await pass(1_000);
    await fleet.delete(ended, { force: true });
    await pass(6 * HOUR);
    await wait(35);
    return state.valueStream.released >= last;
  };
  const balances = () => Promise.all(actors.map((actor) => actor.call('write').then((n) => n - 1)));
  return { ...stage, actors, ids, historyOf, coldPacks, wait, compact, balances };
}

test('a long history stays in the stream: it is read without a recall, and a recall does not carry it', async () => {
  const { fleet, state, actors, ids, cooled, recalls, historyOf } = await diaries(['ann'], { calls: 80 });
  const [before, history] = [recalls().length, await historyOf(0)];
  expect([history.length, recalls().length, state.tasks.size]).toEqual([81, before, 0]);
  expect((await fleet.storage()).types[0].streamBytes).toBe(state.liveValueBytes);
  expect(await actors[0].call('write')).toBe(81);
  expect(JSON.stringify(recalls().at(-1)).length).toBeLessThan(8_000);
  await cooled(...ids);
  expect(await historyOf(0)).toEqual(expect.arrayContaining(history));
});

test('the long history of a task that went cold in format 10 stays where it is', async () => {
  const settings = { coldAfterMs: 1, warmBytes: 1 };
  const stage = await diaries(['ann'], { mode: {}, settings: { ...settings, formatMax: 10 } });
  const { state, ids, pass, cooled, restart, historyOf, coldPacks, balances } = stage;
  await pass(5_000);
  const [history, packs] = [await historyOf(0), [...state.packs.keys()]];
  await restart({ settings: { ...smallSettings, ...settings, coolsEagerly: 1, formatDelayMs: 1 } });
  await cooled(...ids);
  expect(packs).toEqual(expect.arrayContaining(coldPacks().map(({ sequence }) => sequence)));
  expect([await historyOf(0), await balances()]).toEqual([history, [CALLS]]);
});

test('compaction moves the logs of rows without a recall, and erases those of a deleted neighbour', async () => {
  const { fleet, ledger, ids, recalls, historyOf, compact } = await diaries(['ann', 'secret']);
  const history = await historyOf(0);
  await fleet.cancel(ids[1], { force: true });
  expect(streamsWith(ledger, 'secret 1.')).toContain('values');
  expect(await compact(ids[1])).toBe(true);
  expect(streamsWith(ledger, 'secret 1.')).not.toContain('values');
  expect(recalls().filter(({ row }) => row.id === ids[0])).toEqual([]);
  expect(await historyOf(0)).toEqual(history);
});

test('compaction recalls the tasks whose rows it has no space for', async () => {
  const { recalls, historyOf, compact } = await diaries(['ann']);
  const history = await historyOf(0);
  vi.spyOn(ArchiveStore.prototype, 'write').mockImplementationOnce(() => {
    return (function* () {
      yield* [];
      throw new Abandoned('no space');
    })();
  });
  expect([await compact(), recalls().length, await historyOf(0)]).toEqual([true, 1, history]);
});

test('compaction finds the rows of a pack whose list of tasks is damaged', async () => {
  const { shelf, events, historyOf, coldPacks, compact } = await diaries(['ann']);
  const history = await historyOf(0);
  for (const { sequence } of coldPacks()) shelf.contents.messages.get(sequence).fill(63, -3);
  expect([await compact(), events('logs.evicted'), await historyOf(0)]).toEqual([true, [], history]);
});

test('a full stream evicts the logs of rows after a warning, and no state', async () => {
  const { state, shelf, wait, reasons, historyOf, coldPacks, balances } = await diaries(['ann', 'bob']);
  shelf.contents.bytesMax = Math.ceil(state.liveValueBytes / 0.6);
  await wait(20);
  expect(await reasons()).toContain('value stream');
  expect(await historyOf(0)).toHaveLength(ITEMS);
  await wait(30);
  expect([coldPacks(), await historyOf(0)]).toEqual([[], []]);
  expect(await balances()).toEqual([CALLS, CALLS]);
});

test.each([
  ['purged', (messages, sequence) => messages.delete(sequence), 0],
  ['missing', (messages, sequence) => messages.delete(sequence), 0],
  ['damaged', (messages, sequence) => messages.get(sequence).fill(0, 50, 60), ITEMS],
])('a %s pack is reported until its loss is accepted, which costs only logs', async (flaw, damage, left) => {
  const stage = await diaries(['ann', 'bob'], { hasOlderMessage: flaw === 'missing' });
  const { state, shelf, checks, wait, reasons, acceptLoss, historyOf, coldPacks, compact, balances } = stage;
  checks.isDamaged = true;
  const [{ sequence }] = coldPacks();
  damage(shelf.contents.messages, sequence);
  expect(await compact()).toBe(false);
  expect(await reasons()).toContain(`message ${sequence}`);
  await expect(historyOf(0)).rejects.toMatchObject({ code: 'LIMIT_REACHED' });
  expect(await acceptLoss()).toMatchObject({ lost: 1 });
  await wait(10);
  expect(state.valueStream.released).toBeGreaterThanOrEqual(sequence);
  expect([(await historyOf(0)).length, (await historyOf(1)).length]).toEqual([0, left]);
  expect(await balances()).toEqual([CALLS, CALLS]);
});

test('the logs of a lost row do not hold up compaction', async () => {
  const { state, shelf, checks, acceptLoss, coldPacks, compact } = await diaries(['ann']);
  checks.isDamaged = true;
  for (const { record } of state.blocks.values()) shelf.contents.messages.get(record.sequence).fill(0);
  await acceptLoss();
  expect([await compact(), coldPacks()]).toEqual([true, []]);
});
