/** Many tasks changed by one request, over HTTP and with the command. */
import { expect, test } from 'vitest';
import { conclave } from '../support/command.ts';
import { problemLike, root, withSites } from './site.ts';

const open = withSites();
const tasks = `${root}/tasks`;

test('a dry run counts the matching tasks, and a real run cancels them all', async () => {
  const here = await open({ agents: [{ id: 'ada' }] });
  const batch = [...Array<object>(50).fill({ task_type: 'odd' }), { task_type: 'even' }];
  const { body } = await here.call(tasks, { json: { tasks: batch } });
  const counted = await here.call(`${tasks}/cancel`, { json: { task_type: 'odd', dry_run: true } });
  expect(counted).toMatchObject({ status: 200, body: { count: 50 } });
  const [first, second] = body['task_ids'] as string[];
  const { before } = counted.body;
  expect(await here.call(`${tasks}/cancel`, { json: { ids: [first], before } })).toMatchObject({
    body: { count: 1 },
  });
  const rest = await here.call(`${tasks}/cancel`, { json: { task_type: 'odd', before } });
  expect(rest).toMatchObject({ status: 200, body: { count: 49, before } });
  expect((await here.call(`${tasks}/${second}`)).body['status']).toBe('cancelled');
  expect((await here.call(`${tasks}?status=pending`)).body).toMatchObject({ total: 1 });
});

test('an invalid selection is refused with the HTTP field name', async () => {
  const here = await open({ agents: [{ id: 'ada' }] });
  const refused = await here.call(`${tasks}/cancel`, { json: {} });
  expect(refused).toMatchObject(problemLike(400, 'INVALID'));
  expect(refused.body['errors']).toMatchObject([{ field: 'all' }]);
  const { body } = await here.call(`${tasks}/retry`, { json: { task_type: 'odd', status: 'pending' } });
  expect(body['errors']).toMatchObject([{ field: 'status' }]);
});

test('the command prints the count, and changes tasks only when confirmed', async () => {
  const here = await open({ agents: [{ id: 'ada' }] });
  await here.call(tasks, { json: { tasks: Array<object>(3).fill({ task_type: 'odd' }) } });
  const run = (...words: string[]): ReturnType<typeof conclave> =>
    conclave([...words, '--servers', here.servers, '--fleet', here.fleet]);
  expect((await run('cancel', '--type', 'odd', '--dry-run')).stdout).toMatch(/^3 tasks, as of entry \d+\n$/);
  expect(await run('cancel', '--type', 'odd')).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('yes') as string,
  });
  expect(await run('cancel', '--type', 'odd', '--yes')).toMatchObject({
    exitCode: 0,
    stdout: '3 tasks cancelled, or told to stop\n',
  });
  expect(await run('cancel', 'some_id', '--type', 'odd')).toMatchObject({ exitCode: 2 });
});
