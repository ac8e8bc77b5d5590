/** How long ended runs are kept, how a task shortens that, and what `delete` removes. */
import { describe, expect, test } from 'vitest';
import { defineTask, type Handler } from '../../../src/index.ts';
import { smallSettings, textOf } from '../support/value-fleet.ts';
import { DAY, HOUR, MINUTE, stage } from '../support/workflow-stage.ts';

/** Too much for a run that stays in memory. */
const filler = '.'.repeat(1_000);
const notFound = { code: 'NOT_FOUND' };
const handlers = {
  plain: () => 'done',
  flow: (_, { step }) => step('one', () => 'done'),
  broken: async (_, { step }) => {
    await step('one', () => 1);
    throw new Error('broken');
  },
  parent: ({ payload }, { call }) => call('child', { type: 'plain', ...(payload as object) }),
  order: async ({ payload }, { step, sleep, call }) => {
    await step('note', () => payload);
    await sleep('pause', 1_000);
    return call('child', { type: 'plain' });
  },
  chain: ({ payload }, { continueAsNew }) => (payload === 0 ? 'end' : continueAsNew(Number(payload) - 1)),
} satisfies Record<string, Handler>;

describe('keepMs', () => {
  test('drops completed and failed tasks of a type early, also under a new leader', async () => {
    const { fleet, pass, outcome, joinFleet, hostOf } = await stage(handlers);
    const brief = defineTask('flow', { defaults: { keepMs: MINUTE } });
    const kept = await outcome('flow');
    const ended = [
      await (await fleet.submit(brief)).outcome(),
      await outcome('broken', { keepMs: MINUTE, maxRetries: 0 }),
    ];
    await joinFleet({ id: 'standby' });
    hostOf('leader').crash();
    await pass(50_000);
    expect((await fleet.tasks()).total).toBe(3);
    await pass(20_000);
    for (const { id } of ended) await expect(fleet.task(id)).rejects.toMatchObject(notFound);
    expect((await fleet.task(kept.id)).status).toBe('completed');
  });

  test('leaves time to read the outcome, and spares a task that is retried', async () => {
    const { fleet, pass, outcome } = await stage(handlers);
    const task = await fleet.submit({ type: 'plain', keepMs: 1 });
    const failed = await outcome('broken', { keepMs: 1, maxRetries: 0 });
    await pass(1_000);
    expect(await task.result()).toBe('done');
    await fleet.pause('type:broken');
    await fleet.retry(failed.id);
    await pass(MINUTE);
    expect((await fleet.tasks()).tasks).toMatchObject([{ id: failed.id, status: 'pending' }]);
  });
});

test('after 29 days, a run has its steps and result, and is found by id, name, type and time', async () => {
  const { fleet, pass, outcome, world } = await stage(handlers, { settings: { warmBytes: 1 } });
  const { id } = await outcome('order', { name: 'o-1', payload: ['tea', filler] });
  await pass(29 * DAY);
  expect(world.ledger('default').values.bytes).toBeGreaterThan(0);
  expect(await fleet.handle(id).result()).toBe('done');
  expect(await fleet.named('order', 'o-1').result()).toBe('done');
  expect(JSON.stringify(await fleet.workflow(id))).toMatch(/"tea".*done/);
  for (const filter of [{}, { name: 'o-1' }, { type: 'order' }, { since: '30d', until: '28d' }])
    expect((await fleet.tasks(filter)).tasks).toMatchObject([{ id }]);
  await pass(2 * DAY);
  await expect(fleet.task(id)).rejects.toMatchObject(notFound);
});

describe('delete', () => {
  test('removes an ended run at once, and frees the name of a failed one', async () => {
    const { fleet, outcome, report } = await stage(handlers);
    const [done, failed] = [
      await outcome('flow', { name: 'a' }),
      await outcome('broken', { name: 'b', maxRetries: 0 }),
    ];
    for (const { id } of [done, failed]) await fleet.delete(id);
    expect((await fleet.tasks()).total).toBe(0);
    await expect(fleet.named('flow', 'a').workflow()).rejects.toMatchObject(notFound);
    await expect(fleet.delete(done.id)).rejects.toMatchObject(notFound);
    expect((await fleet.submit({ type: 'broken', name: 'b' })).id).not.toBe(failed.id);
    expect(report().problems).toEqual([]);
  });

  test('removes a whole chain by any of its ids', async () => {
    const { fleet, outcome } = await stage(handlers);
    const { id } = await outcome('chain', { payload: 3 });
    expect((await fleet.tasks()).total).toBe(4);
    await fleet.delete(id);
    expect((await fleet.tasks()).total).toBe(0);
  });

  test.each([
    ['a fleet that stays idle', 0],
    ['a fleet that goes on deleting', 5],
  ])(
    'erases its bytes from the ledger, snapshots and values within two days, in %s',
    async (_, everyHours) => {
      const settings = {
        ...smallSettings,
        snapshotLookMs: 500,
        valueGraceMs: HOUR,
        snapshotEntries: 12,
        coldAfterMs: 3_000,
        warmBytes: 1,
      };
      const { fleet, outcome, pass, world, worker, report } = await stage(handlers, { settings });
      const ledger = world.ledger('default');
      const inStream = (text: string) =>
        [...ledger.values.contents!.messages.values()].some((data) => Buffer.from(data).includes(text));
      // Too little is deleted for compaction to pay.
      const others = [1, 2, 3].map((salt) => textOf(20_000, salt));
      const waiting = await fleet.submitMany(others.map((payload) => ({ type: 'later', payload })));
      const { id } = await outcome('order', { payload: `secret-steps${filler}` });
      const neighbour = await outcome('order', { payload: `innocent${filler}` });
      const large = await outcome('flow', { payload: textOf(20_000, 'secret') });
      for (let i = 0; i < 8; i += 1) await pass(1_000);
      expect([inStream('secret·'), inStream('secret-steps')]).toEqual([true, true]);
      expect(ledger.snapshots.complete).not.toEqual([]);
      for (const each of [id, large.id]) await fleet.delete(each);
      const { sequence } = await fleet.status();
      for (let hour = 1; hour <= 48; hour += 1) {
        await pass(HOUR);
        if (hour % everyHours === 0) await fleet.delete((await outcome('plain')).id);
        // The recent past can still be viewed.
        if (hour === 23) expect(ledger.first).toBe(1);
      }
      await pass(1_000);
      expect(inStream('secret')).toBe(false);
      expect(ledger.first).toBeGreaterThan(sequence);
      expect(ledger.snapshots.complete.filter((each) => each.sequence < sequence)).toEqual([]);
      expect(JSON.stringify(await fleet.workflow(neighbour.id))).toContain('innocent');
      await worker('bob', { later: ({ payload }) => payload });
      expect(await Promise.all(waiting.map((task) => task.result()))).toEqual(others);
      expect(report().problems).toEqual([]);
    },
  );

  test('is refused for an open task', async () => {
    const { fleet } = await stage(handlers);
    const open = await fleet.submit({ type: 'unhandled' });
    await expect(fleet.delete(open.id)).rejects.toMatchObject({
      code: 'CONFLICT',
      message: expect.stringContaining('cancel it first'),
    });
    expect((await fleet.tasks()).total).toBe(1);
  });
});
