/** Requests and reports that name archived records: what waits, what is refused, and in which order. */
import { afterEach, expect, test, vi } from 'vitest';
import { answerTo } from '../../src/coroutine.ts';
import { defineSource, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { ArchiveReader } from '../../src/runtime/archive/reader.ts';
import { RequestQueue } from '../../src/runtime/leader/requests/request-queue.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { foreignAgent } from '../simulation/support/foreign-agent.ts';
import { archiveFleet } from './support/fleet.ts';
import { UNREAD_MAX } from '../../src/domain/base/workflow-bounds.ts';

afterEach(() => vi.restoreAllMocks());

const first = { type: 'order', name: 'order-0' };
const again = { ...first, payload: 0, once: true };

const relay = defineWorkflow('relay').handle(({ payload: [verb, ...values] }, context) =>
  context[verb]('relayed', ...values).catch((error) => error.code),
);
const inbox = defineWorkflow('inbox').handle(async ({ payload }, { receive, continueAsNew }) =>
  payload === 'continues' ? continueAsNew(null) : [await receive('one'), await receive('two')],
);

/** A fleet whose order 0 is archived. It recovers from an undeclared lookup, so only `errors` shows one. */
async function start({ machines = [], ...options } = {}) {
  const errors = [];
  const log = { ...silentLog, error: ({ err }, message) => err && errors.push(message) };
  const stage = await archiveFleet({ machines: [relay, inbox, ...machines], log, ...options });
  const id = await stage.place(0);
  await stage.archived(id);
  const find = Reflect.get(ArchiveReader.prototype, 'find');
  /** Each read takes `stepMs` longer than the one before. */
  const slowReads = (ms, stepMs = 0) =>
    vi.spyOn(ArchiveReader.prototype, 'find').mockImplementation(function* (addresses) {
      yield* answerTo((done) => stage.world.after((ms += stepMs), done));
      return yield* find.call(this, addresses);
    });
  const relayed = async (...payload) => (await stage.fleet.submit({ type: 'relay', payload })).result();
  return { ...stage, id, errors, slowReads, relayed };
}

test('a request that names an archived run gets the answer that memory would give', async () => {
  const { fleet, id, archived, relayed, charges, errors, events } = await start();
  const cases = [
    [async () => (await fleet.submit(again)).id, id],
    [() => fleet.named('order', 'order-0').send('x', { orStart: 0, once: true }), 'ALREADY_ENDED'],
    [() => fleet.send(id, 'x'), 'ALREADY_ENDED'],
    [() => fleet.cancel(id), 'ALREADY_ENDED'],
    [() => fleet.lowerVersion('other', 1, { task: id, dryRun: true }), 'CONFLICT'],
    [() => relayed('start', again), { id }],
    [() => relayed('call', again), 'CONFLICT'],
    [() => relayed('send', { ...first, orStart: 0, once: true }, 'x'), 'ALREADY_ENDED'],
    [async () => (await relayed('outcome', first)).result, { charged: 0 }],
    [() => relayed('cancel', id), 'ALREADY_ENDED'],
  ];
  for (const [ask, answer] of cases) {
    await archived(id);
    expect(await ask().catch(({ code }) => code)).toEqual(answer);
  }
  expect([charges, errors, events('task.attemptFailed').filter(({ isDeferred }) => isDeferred)]).toEqual([
    [0],
    [],
    [],
  ]);
});

test('an archived key is found by a submit and by a step', async () => {
  const { fleet, state, pass, relayed, charges, errors } = await start();
  const task = { type: 'order', payload: 1, idempotencyKey: 'one' };
  const { id } = await fleet.submit(task);
  for (const repeat of [() => fleet.submit(task), () => relayed('start', task)]) {
    await pass(5_000);
    expect(state.keys.size).toBe(0);
    expect((await repeat()).id).toBe(id);
  }
  expect([charges, errors]).toEqual([[0, 1], []]);
});

test('the key of a message to an archived chain is that of its first task', async () => {
  const { fleet, pass, archived, errors } = await start({
    settings: { endedRunsMs: 30_000 },
  });
  const task = await fleet.submit({ type: 'inbox', payload: 'continues' });
  await pass(1_000);
  const receipt = await task.send('a', { idempotencyKey: 'a' });
  expect(receipt.id).not.toBe(task.id);
  // A chain is archived once its earlier tasks have been dropped.
  await pass(100_000);
  await task.send('b');
  await archived(receipt.id);
  expect(await fleet.send(receipt.id, 'a', { idempotencyKey: 'a' })).toEqual(receipt);
  expect(errors).toEqual([]);
});

test('a fresh retry gives a child the key of its archived earlier run', async () => {
  let isBroken = true;
  const parent = defineWorkflow('parent').handle(async (_, { call, step }) => {
    await call('child', { type: 'order', payload: 1, idempotencyKey: 'child' });
    await step('after', () => null);
    if (isBroken) throw new DoNotRetry('on purpose');
  });
  const { fleet, events, archived } = await start({ machines: [parent] });
  const task = await fleet.submit({ type: 'parent' });
  await task.outcome();
  await archived(events('task.submitted').at(-1).task.id);
  isBroken = false;
  await fleet.retry(task.id, { fresh: true });
  expect(await task.outcome()).toMatchObject({ status: 'completed' });
});

test('an unreadable block holds up only the work that names its runs, and fails none', async () => {
  const { fleet, ledger, shelf, id, ask, place, pass, charges, state } = await start();
  ledger.failReads(['values']);
  const read = vi.spyOn(shelf, 'read');
  await place(1);
  await expect(fleet.cancel('no-such-id')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  expect(read).not.toHaveBeenCalled();

  expect(await ask('api.submit', again)).toMatchObject({ code: 'LIMIT_REACHED' });
  const task = await fleet.submit({ type: 'relay', payload: ['start', again], maxRetries: 0 });
  await pass(20_000);
  await place(2);
  expect(state.tasks.get(task.id).endedAt).toBeNull();
  ledger.recoverReads();
  expect(await task.result()).toEqual({ id });
  expect(charges).toEqual([0, 1, 2]);
});

test("a waiting request is overtaken by all but its sender's requests to the same task", async () => {
  const { fleet, pass, ask, slowReads, events } = await start();
  const { id } = await fleet.submit({ type: 'inbox', name: 'a' });
  await fleet.submit({ type: 'inbox', name: 'b' });
  slowReads(500);
  const to = (name, type) => ({ type: 'inbox', name, message: { type } });
  const toArchived = { ...first, orStart: { payload: 0 }, message: { type: 'archived' } };
  const asked = Promise.all([
    ask('api.send', { messages: [toArchived, to('a', 'first')] }),
    ask('api.send', to('a', 'second')),
    ask('api.send', { id, message: { type: 'third' } }),
    ask('api.send', to('b', 'free')),
  ]);
  await pass(100);
  await fleet.send(id, { type: 'free' });
  await asked;
  expect(events('task.messaged').map(({ messageType }) => messageType)).toEqual([
    'free',
    'free',
    'archived',
    'first',
    'second',
    'third',
  ]);
});

test('a batch gets through although its recall takes longer than a request waits or a record stays', async () => {
  const { fleet, pass, archived, slowReads, ask, events } = await start();
  const tasks = Array.from({ length: 60 }, (_, i) => ({ ...again, name: `many-${i}` }));
  const ids = (await fleet.submitMany(tasks)).map(({ id }) => id);
  await archived(...ids);
  slowReads(0, 80);
  expect(await ask('api.submit', { tasks })).toMatchObject({ code: 'LIMIT_REACHED' });
  await pass(9_000);
  expect(await ask('api.submit', { tasks })).toEqual({ ids });
  expect(events('archive.recalled')).toHaveLength(60);
  await archived(...ids);
});

test('a source waits for an unreadable run, and neither repeats it nor refuses the message', async () => {
  const source = defineSource('shop', {
    stream: 'ORDERS',
    route: (message) => ({ task: { ...again, name: `order-${message.text()}`, payload: message.json() } }),
  });
  const { stream, ledger, pass, charges, state, errors } = await start({ machines: [source.handle()] });
  ledger.failReads(['values']);
  const orders = stream('ORDERS');
  for (const number of [0, 1]) orders.publish('orders.new', number);
  await pass(20_000);
  expect(charges).toEqual([0]);
  ledger.recoverReads();
  await pass(30_000);
  expect(state.sources.get('shop')).toMatchObject({ position: 2, refused: 0 });
  expect([charges, errors]).toEqual([[0, 1], []]);
});

/** An agent in another language, which has an attempt. */
async function withForeignAgent() {
  const stage = await start();
  const agent = foreignAgent(stage.world, 'foreign', { slots: 2 });
  await stage.fleet.submitMany([{ type: 'work' }, { type: 'work' }]);
  await stage.pass(2_000);
  const changes = { starts: [{ key: 'again', task: again }] };
  const commit = (number) => ({ kind: 'saved', ...agent.running[0], commit: number, changes });
  const report = (...reports) => stage.ask('agent.report.foreign', { incarnation: 'foreign', reports });
  return { ...stage, commit, report, other: { kind: 'completed', ...agent.running[1], result: null } };
}

test('a slow recall refuses only its own report, and a late copy of that commit too', async () => {
  const { slowReads, report, commit, other, pass, charges } = await withForeignAgent();
  slowReads(1_000);
  expect(await report(commit(1), other)).toMatchObject({
    answers: ['refused', 'recorded'],
    refusals: [{ index: 0, code: 'LIMIT_REACHED' }],
  });
  await pass(5_000);
  expect(await report(commit(1))).toMatchObject({ answers: ['refused'] });
  expect(await report(commit(2))).toMatchObject({ answers: ['recorded'] });
  expect(charges).toEqual([0]);
});

test('a late copy of a commit that a full mailbox has refused does not send its message twice', async () => {
  const { fleet, report, commit, pass, events } = await withForeignAgent();
  const to = { type: 'unserved', name: 'box' };
  const full = await fleet.submit(to);
  await Promise.all(Array.from({ length: UNREAD_MAX }, () => full.send('filler')));
  const send = (number) =>
    report({ ...commit(number), changes: { sends: [{ to, message: { type: 'once' } }] } });
  expect(await send(1)).toMatchObject({ refusals: [{ code: 'LIMIT_REACHED' }] });
  await full.cancel();
  await fleet.submit(to);
  await send(1);
  expect(await send(2)).toMatchObject({ answers: ['recorded'] });
  await pass(1_000);
  expect(events('task.messaged').filter(({ messageType }) => messageType === 'once')).toHaveLength(1);
});

test('the repeat of a recorded commit is not refused, but a result that needs an unreadable run is', async () => {
  const { report, commit, other, archived, id, slowReads, errors } = await withForeignAgent();
  expect(await report(commit(1))).toMatchObject({ answers: ['recorded'] });
  await archived(id);
  slowReads(10_000);
  expect(await report(commit(1), { ...other, changes: commit(1).changes }, commit(2))).toMatchObject({
    answers: ['recorded', 'refused', 'refused'],
  });
  expect(errors).toEqual([]);
});

/** Gives every request the bug that it declares nothing. */
function forgetAddresses(change = (request) => request) {
  vi.spyOn(RequestQueue.prototype, 'declare').mockReturnValue();
  const decide = Reflect.get(RequestQueue.prototype, 'decide');
  return vi.spyOn(RequestQueue.prototype, 'decide').mockImplementation(function (message, request) {
    decide.call(this, message, change({ ...request, addresses: undefined }));
  });
}

test('an undeclared lookup is logged and refused, and its repeat gets the right answer', async () => {
  const { fleet, id, archived, charges, errors, state, pass } = await start();
  const keyed = { type: 'order', payload: 1, idempotencyKey: 'one' };
  const other = await fleet.submit(keyed);
  await pass(5_000);
  forgetAddresses();
  expect((await fleet.submit(keyed)).id).toBe(other.id);
  expect((await fleet.submit(again)).id).toBe(id);
  await archived(id);
  await expect(fleet.cancel(id)).rejects.toMatchObject({ code: 'ALREADY_ENDED' });
  expect([...new Set(errors)]).toEqual(['a request broke an invariant, and was refused']);
  expect([charges, state.term]).toEqual([[0, 1], 1]);
});

test('an undeclared lookup after an event ends the term, and stores nothing of its decision', async () => {
  const { fleet, id, errors, events, state } = await start();
  const bug = forgetAddresses((request) => ({
    ...request,
    decide: (context) => {
      bug.mockRestore();
      context.emit({ type: 'work.paused', id: 'type:other' });
      return request.decide(context);
    },
  }));
  expect((await fleet.submit(again)).id).toBe(id);
  expect([errors, events('work.paused'), state.term]).toEqual([['request broke an invariant'], [], 2]);
});
