/** How long ended runs are kept, how a task shortens that, and what `delete` removes. */
import { describe, expect, test } from 'vitest';
import { defineTask, type Handler } from '../../src/index.ts';
import { HOUR, MINUTE, stage } from './support/workflow-stage.ts';

const notFound = { code: 'NOT_FOUND' };
const handlers = {
  plain: () => 'done',
  flow: (_, { step }) => step('one', () => 'done'),
  broken: async (_, { step }) => {
    await step('one', () => 1);
    throw new Error('broken');
  },
  parent: ({ payload }, { call }) => call('child', { type: 'plain', ...(payload as object) }),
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

  test('is refused below ledger format 4, wherever the task is described', async () => {
    const { fleet } = await stage(handlers, { settings: { formatMax: 3 } });
    const refusal = { code: 'CONFLICT', message: expect.stringContaining('keepMs needs ledger format 4') };
    const task = { type: 'plain', keepMs: HOUR };
    await expect(fleet.submit(task)).rejects.toMatchObject(refusal);
    await expect(fleet.schedule('s', { everyMs: HOUR, task })).rejects.toMatchObject(refusal);
    await expect(
      fleet.named('flow', 'a').send(1, { orStart: 1, startOptions: { keepMs: HOUR } }),
    ).rejects.toMatchObject(refusal);
    const parent = await fleet.submit({ type: 'parent', payload: { keepMs: HOUR }, maxRetries: 0 });
    await expect(parent.result()).rejects.toThrow('keepMs needs ledger format 4');
  });
});
