/** Every write honours `Idempotency-Key`, also one that changes something existing. */
import { expect, test } from 'vitest';
import { problemLike, root, withSites, type CallOptions } from './site.ts';

const open = withSites();
const site = open.shared(() =>
  open({
    agents: [
      // A request key would be forgotten within a test.
      {
        id: 'ada',
        settings: { requestWindowMs: 1_000 },
        tasks: { boom: () => Promise.reject(new Error('boom')) },
      },
    ],
  }),
);

async function write(path: string, key: string | null, options: CallOptions = {}) {
  const headers = key === null ? {} : { 'Idempotency-Key': key };
  return (await site()).call(`${root}/${path}`, { method: 'POST', ...options, headers });
}

const read = async (path: string) => (await (await site()).call(`${root}/${path}`)).body;

test('a schedule runs once for one key, on any server and after the window of request keys', async () => {
  await write('schedules/yearly', null, {
    method: 'PUT',
    json: { cron: '0 0 1 1 *', task: { task_type: 'idle' } },
  });
  const { body: first } = await write('schedules/yearly/run', 'k');
  // An entry that is written after the window removes the request keys.
  const submit = async () =>
    (await write('tasks', null, { json: { task_type: 'idle' } })).body['submitted_at'];
  const since = Number(await submit());
  await expect.poll(submit, { interval: 300 }).toBeGreaterThan(since + 1_000);
  const other = await (await site()).another();
  const again = await other.call(`${root}/schedules/yearly/run`, {
    method: 'POST',
    headers: { 'Idempotency-Key': '"k"' },
  });
  expect(again.body['task_id']).toBe(first['task_id']);
  expect(await write('schedules/yearly/run', 'other')).toMatchObject(problemLike(409, 'CONFLICT'));
  const { body: forced } = await write('schedules/yearly/run', 'other', { json: { force: true } });
  expect(forced['task_id']).toEqual(expect.not.stringContaining(String(first['task_id'])));
  expect(forced).toHaveProperty('task_id');
  expect(await write('schedules/yearly/run', 'k', { json: { reason: 'x' } })).toMatchObject(
    problemLike(409, 'CONFLICT'),
  );
});

test.each(['one', 'bulk'])('a retry of %s is not repeated after the task has failed again', async (how) => {
  const { body } = await write('tasks', null, { json: { task_type: 'boom', max_retries: 0, target: how } });
  const path = `tasks/${String(body['task_id'])}`;
  const retry = () =>
    how === 'one' ? write(`${path}/retry`, 'k') : write('tasks/retry', 'k', { json: { text: how } });
  await expect.poll(() => read(path)).toMatchObject({ status: 'failed' });
  await retry();
  await expect.poll(() => read(path)).toMatchObject({ status: 'failed', attempt: 2 });
  expect(await retry()).toMatchObject({ status: 200 });
  expect(await read(path)).toMatchObject({ status: 'failed', attempt: 2 });
});

test('a late repeat of a pause does not undo the resume, and a key serves several routes', async () => {
  await write('pauses/type:x', 'k', { method: 'PUT' });
  await write('pauses/type:x', 'k', { method: 'DELETE' });
  expect(await write('pauses/type:x', 'k', { method: 'PUT' })).toMatchObject({ status: 200 });
  expect(await read('status')).toMatchObject({ pauses: [] });
});

test('one key holds one election', async () => {
  const { body: first } = await write('election/trigger', 'k');
  expect((await write('election/trigger', 'k')).body['term']).toBe(first['term']);
});
