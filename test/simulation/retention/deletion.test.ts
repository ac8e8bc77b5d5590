/** What goes with a deleted task, and deletion by filter. `ended-runs.test.ts` follows the bytes through the streams. */
import { describe, expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { BULK_STEP_MAX } from '../../../src/domain/tasks/decide-bulk.ts';
import type { Fleet, Handler } from '../../../src/index.ts';
import { defineMachine, fromTask } from '../../../src/machines/index.ts';
import { MINUTE, stage } from '../support/workflow-stage.ts';

const handlers = {
  plain: () => 'done',
  broken: () => Promise.reject(new Error('broken')),
  movie: (_, { call }) => call('cast', { type: 'movie:actor' }),
  'movie:actor': () => 'done',
  chain: ({ payload }, { continueAsNew, receive }) =>
    payload === 0 ? receive('end') : continueAsNew(Number(payload) - 1),
} satisfies Record<string, Handler>;

async function typesIn(fleet: Fleet): Promise<string[]> {
  return (await fleet.tasks({ limit: 500 })).tasks.map(({ type }) => type).sort();
}

describe("a machine's actors", () => {
  /** More promises than a task lists of its ended children. */
  const PROMISES = 105;

  async function start(promises: number, settings = {}) {
    const staged = await stage(handlers, { settings });
    let calls = 0;
    let finish = (): void => undefined;
    const child = defineMachine(
      'child',
      createMachine({ initial: 'done', states: { done: { type: 'final' } } }),
    );
    const order = defineMachine(
      'order',
      createMachine({
        initial: 'calling',
        states: {
          calling: {
            invoke: {
              src: fromPromise(() => Promise.resolve((calls += 1))),
              onDone: [
                { guard: ({ event }) => event.output % promises === 0, target: 'child' },
                { target: 'calling', reenter: true },
              ],
            },
          },
          child: { invoke: { src: fromTask(child), onDone: 'idle' } },
          idle: { on: { close: 'closed', hang: 'hanging' } },
          hanging: { invoke: { src: fromPromise(() => new Promise<void>((resolve) => (finish = resolve))) } },
          closed: { type: 'final' },
        },
      }),
    );
    await staged.worker('bob', [order.handle(), child.handle()]);
    const idle = async (options = {}) => {
      const instance = await staged.fleet.submit(order, undefined, options);
      await staged.pass(MINUTE / 2);
      expect((await staged.fleet.workflow(instance.id)).states).toEqual(['idle']);
      return instance;
    };
    return { ...staged, idle, finish: () => finish() };
  }

  test('are deleted with a cold instance under a new leader, unlike its other children and those of others', async () => {
    const { fleet, idle, pass, joinFleet, hostOf, report } = await start(PROMISES, { warmBytes: 1 });
    const [deleted, other] = [await idle(), await idle()];
    await deleted.send({ type: 'close' });
    await pass(10 * MINUTE);
    await joinFleet({ id: 'standby' });
    hostOf('leader').crash();
    await fleet.delete(deleted.id);
    expect((await fleet.tasks({ parent: deleted.id })).tasks).toMatchObject([{ type: 'child' }]);
    expect((await fleet.tasks({ parent: other.id, limit: 500 })).tasks).toHaveLength(PROMISES + 1);
    expect(report().problems).toEqual([]);
  });

  test('are dropped with it after its keepMs', async () => {
    const { fleet, idle, pass } = await start(2);
    for (let round = 1; round <= 2; round += 1) {
      await (await idle({ keepMs: MINUTE })).send({ type: 'close' });
      await pass(2 * MINUTE);
      expect(await typesIn(fleet)).toEqual(Array.from({ length: round }, () => 'child'));
    }
  });

  test('follow it when they end after its deletion', async () => {
    const { fleet, idle, pass, finish, report } = await start(1);
    const instance = await idle();
    await instance.send({ type: 'hang' });
    await pass(1_000);
    await fleet.cancel(instance.id, { force: true });
    await fleet.delete(instance.id);
    expect(await typesIn(fleet)).toEqual(['child', 'order:actor']);
    finish();
    await pass(MINUTE);
    expect(await typesIn(fleet)).toEqual(['child']);
    expect(report().problems).toEqual([]);
  });

  test("are told from a workflow's child of such a type", async () => {
    const { fleet, outcome } = await stage(handlers);
    await fleet.delete((await outcome('movie')).id);
    expect(await typesIn(fleet)).toEqual(['movie:actor']);
  });
});

describe('deleteMany', () => {
  test('counts, and then deletes the matching tasks that had ended at the count', async () => {
    const { fleet, outcome, report } = await stage(handlers);
    await fleet.submitMany(Array.from({ length: BULK_STEP_MAX }, () => ({ type: 'odd' })));
    await fleet.submitMany([{ type: 'odd' }, { type: 'odd' }]);
    await fleet.cancelMany({ type: 'odd' });
    const [open, late] = await fleet.submitMany([{ type: 'odd' }, { type: 'odd' }]);
    await outcome('plain');
    const { count, before } = await fleet.deleteMany({ type: 'odd' }, { dryRun: true });
    expect([count, (await fleet.tasks()).total]).toEqual([BULK_STEP_MAX + 2, BULK_STEP_MAX + 5]);
    await late!.cancel();
    expect(await fleet.deleteMany({ type: 'odd' }, { before })).toEqual({ count, before });
    expect([await typesIn(fleet), await open!.status()]).toEqual([['odd', 'odd', 'plain'], 'pending']);
    await outcome('broken', { maxRetries: 0 });
    expect(await fleet.deleteMany({ status: 'failed' })).toMatchObject({ count: 1 });
    expect(await fleet.deleteMany({ ids: [open!.id, late!.id, 'unknown'] })).toMatchObject({ count: 1 });
    expect(await fleet.deleteMany({ all: true })).toMatchObject({ count: 1 });
    expect([await typesIn(fleet), report().problems]).toEqual([['odd'], []]);
  });

  test.each([
    ['in memory', {}],
    ['that is cold', { warmBytes: 1 }],
  ])('takes a chain %s whole, by its latest task', async (_, settings) => {
    const { fleet, pass } = await stage(handlers, { settings });
    const task = await fleet.submit({ type: 'chain', payload: 2 });
    await pass(10 * MINUTE);
    for (const dryRun of [true, false])
      expect(await fleet.deleteMany({ all: true }, { dryRun })).toMatchObject({ count: 0, skipped: 2 });
    await task.cancel();
    await pass(10 * MINUTE);
    expect(await fleet.deleteMany({ status: 'completed' })).toMatchObject({ count: 0 });
    for (const dryRun of [true, false])
      expect(await fleet.deleteMany({ type: 'chain' }, { dryRun })).toMatchObject({ count: 1 });
    expect(await typesIn(fleet)).toEqual([]);
  });

  test('refuses an empty selection and an open status', async () => {
    const { fleet, outcome } = await stage(handlers);
    await outcome('plain');
    await expect(fleet.deleteMany({})).rejects.toMatchObject({ fields: [{ field: 'all' }] });
    await expect(fleet.deleteMany({ status: 'pending' })).rejects.toMatchObject({
      fields: [{ field: 'status' }],
    });
    expect(await typesIn(fleet)).toEqual(['plain']);
  });

  test('is not reached through a selection of cancelMany', async () => {
    const { fleet, outcome } = await stage(handlers);
    await outcome('plain');
    const selection = { all: true, delete: true } as const;
    await expect(fleet.cancelMany(selection)).rejects.toMatchObject({ fields: [{ field: 'delete' }] });
    expect(await typesIn(fleet)).toEqual(['plain']);
  });
});
