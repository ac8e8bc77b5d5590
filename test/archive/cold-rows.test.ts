/** Idle tasks as rows of the archive: what stays true of them, and what keeps them in memory. */
import { afterEach, expect, test, vi } from 'vitest';
import { charts } from '../../actors/table.ts';
import { ColdLookup, isCold } from '../../src/domain/base/cold-tasks.ts';
import { usedTasksOf } from '../../src/domain/capacity/capacity.ts';
import { apply } from '../../src/domain/fleet/apply.ts';
import { defineWorkflow } from '../../src/index.ts';
import { RequestQueue } from '../../src/runtime/leader/requests/request-queue.ts';
import { AnswerWaits } from '../../src/runtime/leader/waits/answer-waits.ts';
import { InstanceWaits } from '../../src/runtime/leader/waits/instance-waits.ts';
import { copyOf } from '../../src/runtime/reads/past/copies.ts';
import { Past } from '../../src/runtime/reads/past/past.ts';
import { PastRows } from '../../src/runtime/reads/past/past-rows.ts';
import { paperLedger } from '../unit/support/memory-ledger.ts';
import { account, accountWith, coldFleet, HOUR, inbox, snapshots } from './support/cold-fleet.ts';
import { eager, eagerlyCold } from './support/eager.ts';
import { ArchiveStore } from '../../src/runtime/leader/values/archive-store.ts';
import { answerTo } from '../../src/coroutine.ts';
import { ArchiveReader } from '../../src/runtime/archive/reader.ts';
import { smallSettings } from '../simulation/support/value-fleet.ts';
import { tally } from '../support/tally-machine.ts';

afterEach(() => vi.restoreAllMocks());

const codeOf = (promise) => promise.catch(({ code }) => code);
const applied = (state, event) => apply(copyOf(state), event, { ...state.leader, ...state }, charts);

test('a cold actor leaves nothing in the state, is read in place, and comes back for a call', async () => {
  const { fleet, state, coldAccount, cooled, recalls } = await coldFleet();
  const { actor, id } = await coldAccount('alice');
  await actor.call('remind', { delayMs: HOUR });
  await cooled(id);
  expect([state.tasks.size, state.names.size, state.backlogs.size, state.packs.size]).toEqual([0, 0, 0, 0]);
  const before = recalls().length;
  expect(await actor.state()).toEqual({ balance: 5 });
  expect(await fleet.task(id)).toMatchObject({ status: 'suspended' });
  expect(await fleet.explain(id)).toMatchObject({ status: 'suspended' });
  expect(await fleet.reminders(id)).toMatchObject({ total: 1 });
  expect((await fleet.status()).tasks).toMatchObject({ byStatus: { suspended: 1 }, byType: { account: 1 } });
  expect(recalls()).toHaveLength(before);
  expect(await actor.call('deposit', 2)).toBe(7);
});

test('a caller asks only once for the reply of a cold actor or machine', async () => {
  const { fleet, coldAccount, cooled } = await coldFleet({ machines: [account.handle(), tally.handle()] });
  const { actor } = await coldAccount('alice');
  const instance = fleet.named(tally, 'one');
  await instance.request({ type: 'add', number: 1 }, { orStart: { input: { mark: 7 } } });
  await cooled((await instance.current()).id);
  const opens = [AnswerWaits, InstanceWaits].map(({ prototype }) => vi.spyOn(prototype, 'open'));
  expect(await actor.call('deposit', 2)).toBe(7);
  expect((await instance.request({ type: 'add', number: 2 })).context.numbers).toEqual([1, 2]);
  expect(opens.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
});

test('a call gets its reply although its recall takes longer than a request waits', async () => {
  const { world, pass, coldAccount } = await coldFleet();
  const { actor } = await coldAccount('alice');
  const find = Reflect.get(ArchiveReader.prototype, 'find');
  vi.spyOn(ArchiveReader.prototype, 'find').mockImplementation(function* (addresses) {
    yield* answerTo((done) => world.after(3_000, done));
    return yield* find.call(this, addresses);
  });
  const replies = [];
  const call = actor.call('deposit').then((balance) => replies.push(balance));
  await pass(10_000);
  expect(replies).toEqual([6]);
  await call;
});

test('the lookup of a cold task throws in apply, and refuses a request that has not declared it', async () => {
  const { fleet, state, errors, cooled } = await coldFleet();
  const { id } = await fleet.submit({ type: 'inbox', payload: 0 });
  await cooled(id);
  expect(state.tasks.get(id)).toBeUndefined();
  expect(() => applied(state, { type: 'task.woken', id, cause: 'time' })).toThrow(ColdLookup);
  vi.spyOn(RequestQueue.prototype, 'declare').mockImplementation(() => undefined);
  await fleet.cancel(id);
  expect(errors.splice(0)).toEqual([expect.stringContaining('while it is in the archive')]);
  expect(await fleet.task(id)).toMatchObject({ status: 'cancelled' });
});

test('while its block or the directory cannot be read, a call waits and creates no second actor', async () => {
  const { fleet, ledger, pass, events, coldAccount, restartUnread } = await coldFleet({
    settings: snapshots,
  });
  const { actor } = await coldAccount('alice');
  await restartUnread();
  const calls = Promise.all([actor.call('deposit'), fleet.actor(account, 'bob').call('deposit')]);
  await pass(3_000);
  expect(events('task.submitted')).toHaveLength(1);
  ledger.recoverReads();
  await pass(5_000);
  expect(await calls).toEqual([6, 1]);
});

test('an incomplete directory proves no name absent, even to a request that has not declared it', async () => {
  const { fleet, ledger, pass, events, errors, cooled, restartUnread } = await coldFleet({
    settings: snapshots,
  });
  const task = { type: 'inbox', payload: 0, name: 'one' };
  const { id } = await fleet.submit(task);
  await cooled(id);
  await restartUnread();
  const decide = Reflect.get(RequestQueue.prototype, 'decide');
  vi.spyOn(RequestQueue.prototype, 'declare').mockImplementation(() => undefined);
  vi.spyOn(RequestQueue.prototype, 'decide').mockImplementation(function (message, request) {
    decide.call(this, message, { ...request, addresses: undefined });
  });
  const again = fleet.submit(task);
  await pass(3_000);
  ledger.recoverReads();
  await pass(5_000);
  expect([(await again).id, events('task.submitted').length]).toEqual([id, 1]);
  expect(errors.splice(0)).not.toEqual([]);
});

test.each([
  ['in memory', eagerlyCold],
  ['archived', { ...eagerlyCold, ...eager }],
])('keys that are %s outlast their window while their task is cold', async (_, mode) => {
  const settings = { idempotencyWindowMs: 5_000 };
  const { fleet, state, pass, coldAccount, cooled } = await coldFleet({ mode, settings });
  const { actor, id } = await coldAccount('alice');
  const deposit = () => actor.call('deposit', 1, { idempotencyKey: 'deposit' });
  const submit = async () => (await fleet.submit({ type: 'inbox', payload: 1, idempotencyKey: 'inbox' })).id;
  const [balance, submitted] = [await deposit(), await submit()];
  await cooled(id, submitted);
  await pass(30_000);
  await fleet.pause('type:other');
  expect(state.keyRecipients.size).toBe(0);
  expect([await deposit(), await submit(), await actor.state()]).toEqual([balance, submitted, { balance }]);
});

test('reminders, timers and expiries of cold tasks fire on time, also under a new leader', async () => {
  const nap = defineWorkflow('nap').handle((_, { sleep }) => sleep('nap', 40_000));
  const stage = await coldFleet({ machines: [account.handle(), inbox, nap] });
  const { fleet, pass, cooled, entries, coldAccount, restart } = stage;
  const accounts = [await coldAccount('alice'), await coldAccount('bob')];
  const start = stage.state.at;
  await Promise.all(accounts.map(({ actor }, i) => actor.call('remind', { delayMs: 20_000 + i * 10_000 })));
  const napping = await fleet.submit({ type: 'nap' });
  const expiring = await fleet.submit({ type: 'inbox', payload: 0, expiresMs: 50_000 });
  await cooled(...accounts.map(({ id }) => id), napping.id, expiring.id);
  await restart();
  await pass(60_000);
  const firedAt = (type) =>
    entries.filter(({ events }) => events.some((each) => each.type === type)).map(({ at }) => at);
  const times = ['message.released', 'task.completed', 'task.failed'].flatMap(firedAt);
  expect(times.map((at) => Math.floor((at - start) / 2_000) * 2)).toEqual([20, 30, 40, 50]);
  expect(await accounts[1].actor.state()).toEqual({ balance: 6 });
});

test('a cancellation by id does not overtake a message by name', async () => {
  const { fleet, world, pass, cooled, events } = await coldFleet();
  const { id } = await fleet.submit({ type: 'inbox', payload: 0, name: 'one' });
  await cooled(id);
  const find = Reflect.get(ArchiveReader.prototype, 'find');
  vi.spyOn(ArchiveReader.prototype, 'find').mockImplementation(function* (addresses) {
    const [address] = addresses;
    yield* answerTo((done) => world.after(address.startsWith('id ') ? 10 : 300, done));
    return yield* find.call(this, addresses);
  });
  const sent = fleet.named('inbox', 'one').send('hello');
  await pass(5);
  await Promise.all([sent, codeOf(fleet.cancel(id, { force: true }))]);
  expect(events('task.messaged')).toHaveLength(1);
});

test('no deletion, age or eviction selects a cold task', async () => {
  const settings = { endedRunsMs: 2_000, endedRunsMax: 1 };
  const { fleet, state, pass, coldAccount } = await coldFleet({ settings });
  const { actor, id } = await coldAccount('alice');
  expect((await fleet.deleteMany({ type: 'account' })).count).toBe(0);
  await pass(30_000);
  const blocks = [...state.blocks.keys()].map((block) => ({ id: block }));
  expect(() => applied(state, { type: 'archive.dropped', blocks })).toThrow('a cold task is dropped');
  expect(await codeOf(fleet.delete(id))).toBe('CONFLICT');
  expect(await actor.call('deposit')).toBe(6);
});

test('a reminder that is set while the row is written is not lost', async () => {
  const { fleet, world, pass, cooled, coldAccount } = await coldFleet();
  const { actor, id } = await coldAccount('alice');
  await actor.call('deposit');
  const write = Reflect.get(ArchiveStore.prototype, 'write');
  vi.spyOn(ArchiveStore.prototype, 'write').mockImplementationOnce(function* (...written) {
    void actor.send('deposit', 10, { delayMs: 20_000 });
    yield* answerTo((done) => world.after(500, done));
    yield* write.apply(this, written);
  });
  await cooled(id);
  await pass(30_000);
  expect(await fleet.actor(account, 'alice').state()).toEqual({ balance: 16 });
});

test('any id of a chain reaches its cold task, also after the earlier tasks are dropped', async () => {
  const { fleet, state, pass, cooled } = await coldFleet({ settings: { endedRunsMs: 5_000 } });
  const task = await fleet.submit({ type: 'inbox', payload: 2 });
  await cooled(task.id);
  await pass(30_000);
  expect(state.tasks.size).toBe(0);
  await fleet.send(task.id, 'hello');
  expect(await task.result()).toBe('hello');
});

test('a listener gets the events that a cold actor has emitted, and its later ones', async () => {
  const { state, pass, coldAccount, cooled } = await coldFleet();
  const { actor, id } = await coldAccount('alice');
  const [first, all] = [[], []];
  const stop = actor.on((_, eventId) => first.push(eventId));
  await pass(1_000);
  for (const method of ['announce', 'deposit', 'announce']) await actor.call(method);
  await cooled(id);
  stop();
  const stopAgain = actor.on((event) => all.push(event), { after: first[0] });
  await pass(1_000);
  expect([all, isCold(state, id)]).toEqual([[6], true]);
  stopAgain();
});

test('a lowering counts and reaches cold tasks', async () => {
  const { fleet, state, cooled, coldAccount, restart, recalls } = await coldFleet();
  const old = await coldAccount('old');
  await restart({ tasks: [accountWith({ version: 2, migrate: (stored) => stored }).handle()] });
  const newer = [await coldAccount('one'), await coldAccount('two')];
  await restart();
  expect(await fleet.lowerVersion('account', 1, { dryRun: true })).toEqual({ count: 2 });
  expect(recalls()).toEqual([]);
  expect(await fleet.lowerVersion('account', 1)).toEqual({ count: 2 });
  expect(isCold(state, old.id)).toBe(true);
  await cooled(...newer.map(({ id }) => id));
  expect(await fleet.lowerVersion('account', 1, { dryRun: true })).toEqual({ count: 0 });
});

test('a past state shows a cold task as it was, from its next recall or its present row', async () => {
  const { state, entries, coldAccount, cooled, recalls } = await coldFleet();
  const { actor, id } = await coldAccount('alice');
  const moments = [state.sequence];
  await actor.call('deposit');
  await cooled(id);
  moments.push(state.sequence);
  const until = [...entries];
  await actor.call('deposit');
  const source = { ...paperLedger(until), coldRow: async () => recalls().at(-1).row };
  const past = new Past({ source, fleet: 'default' });
  const attempts = [];
  for (const at of moments) attempts.push((await past.look({ at }, 'task', id)).answer.attempts.length);
  expect(attempts).toEqual([1, 2]);
});

test('a list of a past state has its cold tasks as they were, also after their blocks are gone', async () => {
  const machines = [accountWith({ index: { balance: ({ balance }) => balance } }).handle()];
  const { fleet, state, shelf, entries, pass, coldAccount, cooled } = await coldFleet({ machines });
  const [called, ended] = [
    await coldAccount('called'),
    await coldAccount('ended'),
    await coldAccount('left'),
  ];
  const [at, listed] = [state.sequence, await fleet.tasks({ type: 'account' })];
  const [{ record }] = state.blocks.values();
  const message = async (_, sequence) => shelf.contents.messages.get(sequence) ?? null;
  const listInPast = async () => {
    const past = new Past({ source: { ...paperLedger(entries), message }, fleet: 'default' });
    const { tasks, total, unlisted } = (await past.look({ at }, 'tasks', { type: 'account' })).answer;
    const richer = await past.look({ at }, 'tasks', { type: 'account', where: { balance: 6 } });
    expect(richer.answer.total).toBe(0);
    return [tasks.map(({ name, status, attempts }) => [name, status, attempts.length]), total, unlisted];
  };
  const expected = [listed.tasks.map(({ name }) => [name, 'suspended', 1]), 3, undefined];
  await called.actor.call('deposit');
  await fleet.cancel(ended.id, { force: true });
  await cooled(called.id, (await coldAccount('later')).id);
  expect(await listInPast()).toEqual(expected);
  while (shelf.contents.messages.has(record.sequence)) await pass(5_000);
  expect(await listInPast()).toEqual(expected);
});

test('a list of a past state with too many cold tasks counts those that may match as unlisted', async () => {
  const isListed = (coldTasks) => new PastRows({ coldTasks }).isListed;
  expect([1_000_000, 1_000_001].map(isListed)).toEqual([true, false]);
  vi.spyOn(PastRows.prototype, 'isListed', 'get').mockReturnValue(false);
  const { fleet, state, entries, coldAccount, cooled } = await coldFleet();
  await coldAccount('alice');
  await coldAccount('bob');
  await cooled((await fleet.submit({ type: 'inbox', payload: 0 })).id);
  await fleet.submit({ type: 'unhandled' });
  const past = new Past({ source: paperLedger(entries), fleet: 'default' });
  const listed = async (filter) => {
    const { tasks, total, unlisted } = (await past.look({ at: state.sequence }, 'tasks', filter)).answer;
    return [tasks.length, total, unlisted];
  };
  expect(await listed({})).toEqual([1, 1, 3]);
  expect(await listed({ type: 'account' })).toEqual([0, 0, 2]);
  expect(await listed({ status: 'pending' })).toEqual([1, 1, undefined]);
});

test('a task goes to segments while it is large, and its row later has its long state and its history', async () => {
  const settings = { coldAfterMs: 1, warmBytes: 1 };
  const stage = await coldFleet({ machines: [tally.handle()], settings, skipsIdleTime: true });
  const { fleet, state, pass, cooled } = stage;
  const instance = fleet.named(tally, 'long');
  const { id } = await instance.send({ type: 'add', number: 1 }, { orStart: { mark: 'x'.repeat(5_000) } });
  await pass(5_000);
  await instance.send({ type: 'add', number: 2 });
  await pass(5_000);
  expect(state.tasks.get(id).segments.map(({ kind }) => kind)).toEqual(
    expect.arrayContaining(['core', 'payload', 'state', 'history']),
  );
  const read = () => Promise.all([instance.snapshot(), instance.history(), fleet.task(id)]);
  const before = await read();
  await pass(2 * HOUR);
  await cooled(id);
  expect([state.packs.size, JSON.stringify(await read())]).toEqual([0, JSON.stringify(before)]);
  expect((await instance.request({ type: 'add', number: 3 })).context).toMatchObject({ numbers: [1, 2, 3] });
});

test('twenty cold tasks count as one against tasksMax', async () => {
  const { fleet, state, pass } = await coldFleet({ settings: { tasksMax: 30, endedTasksMax: 5 } });
  for (let wave = 0; wave < 5; wave += 1) {
    await fleet.submitMany(Array.from({ length: 20 }, () => ({ type: 'inbox', payload: 0 })));
    await pass(3_000);
  }
  expect([state.coldTasks, usedTasksOf(state)]).toEqual([100, 5]);
});

test('by default a large fleet makes rows, also of the tasks that went cold in format 10', async () => {
  const settings = { coldAfterMs: 1_000, warmBytes: 1, valueStreamBytesMax: 50_000_000 };
  const stage = await coldFleet({ mode: {}, settings: { ...settings, formatMax: 10 }, slots: 500 });
  const { fleet, state, pass, events, restart } = stage;
  const fill = async (from, to) => {
    for (let first = from; first < to; first += 100)
      await fleet.submitMany(
        Array.from({ length: 100 }, (_, i) => ({ type: 'inbox', payload: 0, name: `n${first + i}` })),
      );
    await pass(5_000);
  };
  await fill(0, 2_100);
  expect([state.format, state.coldTasks, state.packs.size > 0]).toEqual([10, 0, true]);
  await restart({ settings: { ...smallSettings, ...settings, formatDelayMs: 1 } });
  await pass(10_000);
  expect([state.format, state.coldTasks]).toEqual([11, 2_048]);
  const segments = events('segments.written').length;
  await fill(2_100, 2_200);
  expect([state.coldTasks, events('segments.written').length]).toEqual([2_148, segments]);
  expect(await fleet.countTasks({ type: 'inbox', status: 'suspended' })).toEqual({ total: 2_200 });
  const { id } = await fleet.named('inbox', 'n7').send('hello');
  await pass(500);
  expect(await fleet.task(id)).toMatchObject({ result: 'hello' });
});
