/** A diverged task over HTTP, in the metrics and with the command. */
import { expect, test } from 'vitest';
import { changedOrder } from '../support/changed-order.ts';
import { conclave } from '../support/command.ts';
import { problemLike, root, withSites } from './site.ts';

const open = withSites();
const tasks = `${root}/tasks`;

test('every surface finds a diverged task, and a bulk retry after a rollback finishes it', async () => {
  const { code, ...order } = changedOrder();
  const { call, servers, fleet } = await open({ agents: [{ id: 'ada', ...order }] });
  const run = async (...words: string[]) =>
    (await conclave([...words, '--servers', servers, '--fleet', fleet])).stdout;
  const id = (await call(tasks, { json: { task_type: 'order' } })).body['task_id'] as string;
  const view = async () => (await call(`${tasks}/${id}`)).body;
  await expect.poll(view).toMatchObject({ status: 'suspended' });
  expect((await call(`${tasks}?diverged=true`)).body).toMatchObject({ total: 0 });
  code.isNew = true;
  await call(`${tasks}/${id}/messages`, { json: { message: 1 } });
  const diverged = { expected: { kind: 'step', name: 'label' }, instead: { kind: 'sleep', name: 'label' } };
  await expect.poll(view).toMatchObject({ status: 'suspended', diverged });

  expect((await call(`${tasks}?diverged=true`)).body).toMatchObject({ items: [{ task_id: id, diverged }] });
  expect(await call(`${tasks}?diverged=no`)).toMatchObject(problemLike(400, 'INVALID'));
  expect((await call('/metrics')).text).toMatch(/^conclave_tasks_diverged\{.*type="order".*\} 1$/m);
  const remedy = `conclave retry --fleet ${fleet} ${id} --from label`;
  const outputs = [await run('tasks', '--diverged'), await run('task', id), await run('explain', id)];
  for (const output of outputs)
    for (const part of ['step label', 'sleep label', 'roll back', remedy]) expect(output).toContain(part);

  code.isNew = false;
  // An offer may come first, and finish the task by itself.
  expect(await run('retry', '--diverged', '--yes')).toMatch(/^[01] tasks? queued for retry/);
  await expect.poll(view).toMatchObject({ status: 'completed', result: 'done' });
});
