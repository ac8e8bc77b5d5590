/** What an operator's acts mean for actors: bulk changes, cancelling during a call, and explanations. */
import { describe, expect, test } from 'vitest';
import { CompressedTask } from '../../src/domain/base/task-store.ts';
import { defineWorkflow } from '../../src/index.ts';
import { actorFleet } from '../simulation/support/actor-fleet.ts';
import { outcomesOf } from '../simulation/support/request-fleet.ts';
import { MINUTE, SECOND } from '../simulation/support/value-fleet.ts';
import { lenient } from '../support/lenient.ts';

const forever = () => new Promise(() => undefined);
const spoil = ({ step }) => step('pay', () => 1).then(Symbol);
const hang = ({ step }) => step('bank', forever);

describe('an actor that has a state', () => {
  test('is cancelled only with force, and the refusal names the call to drop', async () => {
    const { fleet, one, pass } = await actorFleet({ hang });
    await one.call('add', 5);
    const { id, number } = await one.send('hang');
    await pass(SECOND);
    await expect(fleet.cancel(id)).rejects.toMatchObject({
      code: 'CONFLICT',
      message: expect.stringContaining(`retry ${id} --skip --call ${number} --dry-run`),
    });
    await fleet.retry(id, { skip: true, call: number });
    expect(await one.call('add')).toBe(6);
    expect(await fleet.cancel(id, { force: true })).toBe('cancelled');
    expect(await one.call('add')).toBe(1);
  });

  test.each(['cancel', 'delete'])('and has failed needs force for %s', async (change) => {
    const { fleet, one } = await actorFleet({ spoil });
    await outcomesOf([one.call('add', 5), one.call('spoil')]);
    const { id } = await one.current();
    await expect(fleet[change](id)).rejects.toMatchObject({ code: 'CONFLICT' });
    expect([(await fleet.task(id)).status, await one.state()]).toEqual(['failed', { count: 5 }]);
    await fleet[change](id, { force: true });
    expect(await one.call('add')).toBe(1);
  });

  test('is cancelled by a workflow only with force', async () => {
    const close = ({ payload: force }, { cancel }) =>
      cancel('close', { type: 'counter', name: 'one' }, { force }).catch(({ code }) => code);
    const { fleet, one } = await actorFleet({}, { tasks: { close } });
    const closed = async (payload) => (await fleet.submit({ type: 'close', payload })).result();
    await one.call('add', 5);
    expect([await closed(false), await one.call('add')]).toEqual(['CONFLICT', 6]);
    await closed(true);
    expect(await one.call('add')).toBe(1);
  });
});

describe('a bulk change', () => {
  /** The actor `one` has counted to 5, and is pending beside a plain task. */
  async function backlog() {
    const all = await actorFleet({}, { definition: { defaults: { tags: ['bank'], group: 'tenant:a' } } });
    await all.one.call('add', 5);
    await all.fleet.pause('type:counter');
    await all.one.send('add');
    await all.fleet.submit({ type: 'nobody' });
    return all;
  }

  test.each([
    [{ status: 'pending' }, false],
    [{ all: true }, false],
    [{ since: '1h' }, false],
    [{ status: 'pending' }, true],
    [{ since: '1h' }, true],
  ])('by %o with force %s leaves out actors, and says so', async (selection, force) => {
    const { fleet, one } = await backlog();
    const counts = { count: 1, before: expect.any(Number), skipped: 1, skippedActors: 1 };
    expect(await fleet.cancelMany(selection, { dryRun: true, force })).toEqual({
      ...counts,
      types: [{ type: 'nobody', count: 1, actors: 0 }],
    });
    expect(await fleet.cancelMany(selection, { force })).toEqual(counts);
    await fleet.resume('type:counter');
    expect(await one.call('add')).toBe(7);
  });

  test.each([
    { status: 'pending', type: 'counter' },
    { status: 'pending', tag: 'bank' },
    { status: 'pending', group: 'tenant:*' },
    { name: 'one' },
    { all: true },
    'ids',
  ])('by %o ends them only with force, and its dry run counts them', async (choice) => {
    const { fleet, one } = await backlog();
    const selection = choice === 'ids' ? { ids: [(await one.current()).id] } : choice;
    expect(await fleet.cancelMany(selection)).toMatchObject({ skippedActors: 1 });
    const { actors, types, skipped } = await fleet.cancelMany(selection, { dryRun: true, force: true });
    expect([actors, types[0], skipped]).toEqual([1, { type: 'counter', count: 1, actors: 1 }, undefined]);
    await fleet.cancelMany(selection, { force: true });
    await fleet.resume('type:counter');
    expect(await one.call('add')).toBe(2);
  });

  test('by status leaves out a new actor, whose first call or reminder waits', async () => {
    const { fleet, counter, two } = await backlog();
    await two.send('add', 3);
    await fleet.actor(counter, 'later').send('add', 1, { delayMs: MINUTE });
    await fleet.submit({ type: 'counter', name: 'never called' });
    expect(await fleet.cancelMany({ status: 'pending' })).toMatchObject({ count: 2, skippedActors: 3 });
    await fleet.resume('type:counter');
    expect(await two.call('add')).toBe(4);
  });

  test('by status clears other tasks with unread messages, and its dry run counts those that lose one', async () => {
    const { fleet, one } = await actorFleet();
    await fleet.pause('type:counter');
    await one.send('add');
    await fleet.named('order', 'a').send({ type: 'pay' }, { orStart: null });
    await fleet.submit({ type: 'order', name: 'b' });
    await fleet.named('order', 'b').send({ type: 'passed on' }, { orStart: null });
    // No actor of the type has run, but its agent has announced the kind, so it is spared.
    expect(await fleet.cancelMany({ status: 'pending' }, { dryRun: true })).toMatchObject({
      count: 2,
      withUnread: 1,
      types: [{ type: 'order', count: 2, withUnread: 1 }],
    });
    expect(await fleet.cancelMany({ status: 'pending' })).toEqual({
      count: 2,
      skipped: 1,
      skippedActors: 1,
      before: expect.any(Number),
    });
  });

  test('counts the unread messages of compressed workflows', async () => {
    const wait = (_, { receive }) => receive('next', { type: 'next' });
    const { fleet, pass, state } = await actorFleet(
      {},
      { tasks: { wait }, settings: { coldAfterMs: SECOND, warmBytes: 1 } },
    );
    const [, { id }] = [await fleet.submit({ type: 'wait' }), await fleet.submit({ type: 'wait' })];
    await fleet.send(id, { type: 'other' });
    await pass(MINUTE);
    state.tasks.compress();
    expect(state.tasks.heads((each) => each instanceof CompressedTask)).toHaveLength(2);
    expect(await fleet.cancelMany({ all: true }, { dryRun: true })).toMatchObject({
      count: 2,
      withUnread: 1,
    });
  });

  test('tells compressed actors from compressed workflows', async () => {
    const wait = (_, { receive }) => receive('next');
    const { fleet, one, two, pass, state } = await actorFleet(
      {},
      { tasks: { wait }, settings: { coldAfterMs: SECOND, warmBytes: 1 } },
    );
    await Promise.all([one.call('add'), two.call('add'), fleet.submit({ type: 'wait' })]);
    await pass(MINUTE);
    state.tasks.compress();
    expect(state.tasks.heads((each) => each instanceof CompressedTask)).toHaveLength(3);
    expect(await fleet.cancelMany({ all: true }, { dryRun: true, force: true })).toMatchObject({
      count: 3,
      actors: 2,
    });
    for (const dryRun of [true, false])
      expect(await fleet.cancelMany({ status: 'suspended' }, { dryRun })).toMatchObject({
        count: 1,
        skippedActors: 2,
      });
    expect(await one.call('add')).toBe(2);
  });

  test('deletes no failed actor by status alone, but retries it, and deletes one that has ended', async () => {
    const { fleet, one, two } = await actorFleet({ spoil });
    await outcomesOf([one.call('add', 5), one.call('spoil'), two.call('close')]);
    expect(await fleet.deleteMany({ status: 'failed' })).toMatchObject({ count: 0, skippedActors: 1 });
    expect(await fleet.deleteMany({ type: 'counter' }, { dryRun: true, force: true })).toMatchObject({
      count: 2,
      actors: 1,
    });
    expect(await fleet.deleteMany({ status: 'completed' })).toEqual({ count: 1, before: expect.any(Number) });
    expect(await fleet.retryMany({ status: 'failed' })).toEqual({ count: 1, before: expect.any(Number) });
    expect(await one.state()).toEqual({ count: 5 });
  });
});

test('a cancellation passes on the calls that have begun no step, also the one that is running', async () => {
  let tries = 0;
  const slow = ({ state }) => ((tries += 1) === 1 ? forever() : state.count);
  const { fleet, one, pass } = await actorFleet({ slow });
  await one.call('add', 5);
  const answers = outcomesOf([one.call('slow'), one.call('add')]);
  await pass(SECOND);
  await fleet.cancel((await one.current()).id, { force: true });
  expect(await answers).toEqual([0, 1]);
});

test('the actors of a group of rejections are listed, until they are deleted', async () => {
  const bill = ({ name }) => {
    if (name.startsWith('bad')) throw new Error('no template');
  };
  const { fleet, counter, pass } = await actorFleet({ bill });
  for (const name of ['bad0', 'good', 'bad1', 'bad2']) {
    await fleet.actor(counter, name).send('bill', undefined, { delayMs: SECOND, reminder: 'monthly' });
    await pass(2 * SECOND);
  }
  const listed = async (filter) => (await fleet.failures(filter)).groups[0].rejected;
  const { latest } = await listed();
  expect(latest).toMatchObject(
    ['bad2', 'bad1', 'bad0'].map((name) => ({ name, count: 1, unawaited: 1, call: 1, reminder: 'monthly' })),
  );
  expect(await listed({ limit: 2 })).toMatchObject({ actors: 3, latest: latest.slice(0, 2) });
  await fleet.cancel(latest[1].id, { force: true });
  await fleet.delete(latest[1].id);
  expect((await listed()).latest).toEqual([latest[0], latest[2]]);
  const [{ cause }] = (await fleet.failures()).groups;
  await outcomesOf([fleet.named('counter', 'good').request({ type: 'unknown' })]);
  expect([(await listed()).latest, (await listed({ cause })).latest.length]).toEqual([undefined, 2]);
});

test('the history has the number of each call, which the ends of children make differ from its own', async () => {
  const ask = ({ call }) => call('child', { type: 'child' });
  const { one } = await actorFleet({ ask }, { tasks: { child: () => 1 } });
  await one.call('ask');
  const { number } = await one.send('add');
  await one.call('add');
  const { entries } = await one.history({ order: 'oldest' });
  expect([number, entries.map(({ call }) => call)]).toEqual([3, [undefined, 1, 3, 4]]);
});

test('a failed actor is named only to a sender that has given its name', async () => {
  const { fleet, one } = await actorFleet({ spoil });
  await outcomesOf([one.call('spoil')]);
  const { id } = await one.current();
  await expect(one.call('add')).rejects.toThrow(`actor counter one (${id}) has failed`);
  await expect(fleet.request(id, { type: 'add' })).rejects.toThrow(`actor ${id} has failed`);
});

describe('an explanation', () => {
  const asker = ({ payload }, { request }) => request('ask', payload, { type: 'add' });

  test('follows children and requests to the call that holds a run up', async () => {
    const order = (_, { call }) => call('pay', { type: 'asker', payload: { type: 'counter', name: 'one' } });
    const { fleet, one, pass } = await actorFleet({ hang }, { tasks: { asker, order } });
    await one.send('hang');
    const { id } = await fleet.submit({ type: 'order' });
    await pass(3 * MINUTE - SECOND);
    const [{ blockers }, actor] = [await fleet.explain(id), await one.current()];
    expect(blockers).toMatchObject([
      { type: 'asker' },
      { id: actor.id, name: 'one', key: expect.stringContaining('ask'), status: 'running' },
    ]);
    expect(blockers[1].text).toContain(
      `it has been in call 1 (hang) for 3 min, with 1 call behind it; if it hangs, first restart agent ada, and the call goes on after its saved steps; if it can never end, \`conclave retry ${actor.id} --skip --call 1\``,
    );
  });

  test('ends where requests form a cycle', async () => {
    const peer = defineWorkflow('peer', lenient).handle(async ({ payload }, { request, sleep }) => {
      await sleep('meet', SECOND);
      await request('ask', { type: 'peer', name: payload }, {});
    });
    const { fleet, pass, join } = await actorFleet();
    await join('bob', { tasks: [peer] });
    const { id } = await fleet.submit({ type: 'peer', name: 'a', payload: 'b' });
    await fleet.submit({ type: 'peer', name: 'b', payload: 'a' });
    await pass(5 * SECOND);
    expect((await fleet.explain(id)).blockers).toMatchObject([{ name: 'b' }]);
  });
});
