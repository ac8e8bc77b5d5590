/** Agents that joined before the format was raised announce their types before any task is placed. */
import { expect, test } from 'vitest';
import { FORMAT_FLOOR, FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import { SECOND, typeSite } from './support/type-site.ts';

/** The fleet stays at the floor until its first leader has left. */
async function beforeTheRaise() {
  const site = await typeSite({ settings: { formatMax: FORMAT_FLOOR } });
  const raise = async () => {
    await site.join('bob', { settings: { formatMax: FORMAT_LATEST, formatDelayMs: SECOND } });
    await site.agentOf('ada').leave();
    await site.until(() => site.state.format === FORMAT_LATEST);
  };
  return { ...site, raise };
}

test('nothing is stored of types before the format is raised, and all of it afterwards', async () => {
  const site = await beforeTheRaise();
  await site.deploy('worker', { defaults: { priority: 8 } });
  const task = await site.ended({ priority: 5 });
  expect([site.state.types.size, site.state.format, task.attempt]).toEqual([0, FORMAT_FLOOR, 1]);
  expect(site.events('task.submitted')[0]).not.toHaveProperty('ownOptions');
  await site.raise();
  expect((await site.ended()).spec.priority).toBe(8);
});

test('no task passes a slow agent that has yet to announce its approval and defaults', async () => {
  const site = await beforeTheRaise();
  await site.deploy('old', {});
  await site.deploy('new', { version: 2, approval: { people: ['alice'] }, defaults: { priority: 8 } });
  await site.join('bob', { settings: { formatMax: FORMAT_LATEST, formatDelayMs: 5 * SECOND } });
  await site.agentOf('ada').leave();
  await site.pass(5 * SECOND);
  expect(site.state.format).toBe(FORMAT_FLOOR);
  site.world.host('new').pause();
  await site.until(() => site.state.format === FORMAT_LATEST);
  const handle = await site.fleet.submit({ type: 'payout' });
  await site.pass(100);
  site.world.host('new').resume();
  await site.pass(10 * SECOND);
  expect([site.statusOf(handle), site.taskOf(handle).spec.priority, site.runs]).toEqual([
    'awaiting_approval',
    8,
    [],
  ]);
});
