/** Unfinished runs in the command and over HTTP. */
import { expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { conclave } from '../support/command.ts';
import { root, withSites } from './site.ts';

const start = withSites();

test('the command lists, finishes and dismisses unfinished runs, and HTTP finishes one', async () => {
  let isUp = false;
  const shipped: unknown[] = [];
  const order = defineWorkflow('order');
  const handler = order.handle(async ({ payload }, { step }) => {
    await step('charge', () => null);
    const ship = () => (isUp ? shipped.push(payload) : Promise.reject(new Error('down')));
    await step('ship', ship, { retryAfter: () => 3_600_000 });
  });
  const site = await start({ agents: [{ id: 'a', tasks: [handler] }] });
  const { fleet } = site.agents[0];
  const run = (...words) => conclave([...words, '--servers', site.servers, '--fleet', site.fleet]);
  const runs = await fleet.submitMany(order, ['command', 'http', 'dismissed']);
  for (const each of runs) {
    await expect.poll(() => each.status()).toBe('suspended');
    await each.cancel();
    await each.outcome();
  }
  isUp = true;
  const [first, second, third] = runs;
  const [shown, planned] = await Promise.all([
    run('task', first.id),
    run('retry', first.id, '--finish', '--dry-run'),
  ]);
  expect([shown.stdout, planned.stdout]).toEqual([
    expect.stringContaining('unfinished'),
    expect.stringContaining('runs ship'),
  ]);
  expect(shipped).toEqual([]);
  await run('retry', first.id, '--finish', '--yes');
  await first.outcome();
  await site.call(`${root}/tasks/${second.id}/retry`, { json: { finish: true } });
  await second.outcome();
  expect(shipped).toEqual(['command', 'http']);
  const { body } = await site.call(`${root}/tasks?unfinished=true`);
  expect(body.items).toMatchObject([
    { task_id: third.id, unfinished: { steps: ['ship'], needs_attention: true } },
  ]);
  await run('cancel', '--unfinished', '--force', '--yes');
  expect(await fleet.task(third.id)).not.toHaveProperty('unfinished');
});
