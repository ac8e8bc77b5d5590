/** Versions over HTTP and with the command. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { defineTask } from '../../src/index.ts';
import { conclave, startConclave } from '../support/command.ts';
import { problemLike, root, withSites } from './site.ts';

const open = withSites();
const tasks = `${root}/tasks`;
const ada = { id: 'ada', tasks: [defineTask('order', { version: 2 }).handle((task) => task.startVersion)] };

test('a task waits for its version until it is lowered over HTTP', async () => {
  const { call } = await open({ agents: [ada] });
  const { body } = await call(tasks, { json: { task_type: 'order', min_version: 3 } });
  const task = `${tasks}/${body['task_id'] as string}`;
  expect(await call(`${task}/messages`, { json: { message: 1, min_version: 4 } })).toMatchObject({
    status: 201,
  });
  await expect
    .poll(async () => (await call(`${task}/explanation`)).body['missing_version'])
    .toEqual({ needed: 4, highest: 2 });
  expect((await call(`${root}/agents/ada`)).body['versions']).toEqual([{ type: 'order', version: 2 }]);
  const lower = (json: object) => call(`${tasks}/lower-version`, { json: { task_type: 'order', ...json } });
  expect(await lower({ version: 0 })).toMatchObject(problemLike(400, 'INVALID'));
  expect(await lower({ version: 2, dry_run: true })).toMatchObject({ status: 200, body: { count: 1 } });
  expect((await call(task)).body).toMatchObject({ status: 'pending', version: 4 });
  expect(await lower({ version: 2 })).toMatchObject({ status: 200, body: { count: 1 } });
  await expect.poll(async () => (await call(task)).body).toMatchObject({ result: 2, start_version: 2 });
});

test('the command gives programs a version, shows versions and lowers them', async () => {
  const { servers, fleet } = await open({ agents: [{ id: 'leader' }] });
  const where = ['--servers', servers, '--fleet', fleet];
  const run = async (...words: string[]) => (await conclave([...words, ...where])).stdout;
  const words = ['agent', '--id', 'bob', '--no-electable', '--run', 'order=echo done', ...where];
  expect((await conclave([...words, '--type-version', 'oder=2'])).stderr).toContain('names oder');
  const agent = startConclave([...words, '--type-version', 'order=2']);
  await agent.line(/has joined/);
  expect(await run('agents')).toContain('order v2');
  const { id } = JSON.parse(await run('submit', 'order', '--min-version', '3', '--json')) as { id: string };
  expect(await run('status')).toContain(`conclave lower-version --fleet ${fleet} order 2`);
  expect(await run('lower-version', 'order', '2')).toBe('1 task of type order lowered to version 2\n');
  await expect.poll(() => run('task', id)).toMatch(/version +2\nstatus +completed/);
});

test('a module lists two versions of a type, and the command and HTTP say that the old one can go', async () => {
  const { servers, fleet, call } = await open({ agents: [{ id: 'leader' }] });
  const folder = mkdtempSync(join(tmpdir(), 'conclave-versions-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const module = join(folder, 'handlers.mjs');
  writeFileSync(
    module,
    "export const tasks = [1, 2].map((version) => ({ type: 'order', version, handler: () => version }));",
  );
  const where = ['--servers', servers, '--fleet', fleet];
  const run = async (...words: string[]) => (await conclave([...words, ...where])).stdout;
  const words = ['agent', '--id', 'bob', '--no-electable', '--module', module, ...where];
  expect((await conclave([...words, '--type-version', 'order=3'])).stderr).toContain('which has 2 handlers');
  await startConclave(words).line(/has joined .* handles order\./);
  expect(await run('agents')).toContain('order v1+v2');
  expect(JSON.parse(await run('submit', 'order', '--wait', '--json'))).toMatchObject({ result: 2 });
  expect(await run('type', 'order')).toContain(
    'version 1 has no open task left, and no failed one that could be retried: its handler can be removed',
  );
  await expect
    .poll(async () => (await call(`${root}/types/order`)).body['versions'])
    .toMatchObject([{ is_removable: false }, { version: 1, remaining: 0, is_removable: true }]);
});
