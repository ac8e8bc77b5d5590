/** An HTTP server reads cold tasks from the value stream, also for the past. */
import { expect, test } from 'vitest';
import type { Handler } from '../../src/index.ts';
import { until } from '../support/until.ts';
import { root, withSites } from './site.ts';

const start = withSites();
const [question, answer] = ['why? '.repeat(200), 'because '.repeat(2_000)];
const talk: Handler = async (_, { step, receive }) => {
  const text = await step('answer', () => answer);
  await receive('thanks');
  return text;
};

test('a cold task is whole in its view, lists, searches and the past, and continues', async () => {
  const settings = { formatDelayMs: 1, coldAfterMs: 1, warmBytes: 1, cacheBytesMax: 1 };
  const { call } = await start({ agents: [{ id: 'ada', tasks: { talk }, settings }] });
  const isCold = async (): Promise<boolean> =>
    /^conclave_cold_tasks\S* 1$/m.test((await call('/metrics')).text);
  const created = await call(`${root}/tasks`, { json: { task_type: 'talk', payload: question } });
  const path = `${root}/tasks/${String(created.body['task_id'])}`;
  await until(isCold);
  const { body } = await call(path);
  expect(body).toMatchObject({ status: 'suspended', payload: question });
  expect((await call(`${root}/tasks?search=WHY`)).body.items).toMatchObject([{ payload: question }]);
  expect((await call(`${path}/workflow?value=answer`)).body['saved']).toMatchObject([{ value: answer }]);
  await call(`${path}/messages`, { json: { message: 'thanks' } });
  await until(async () => (await call(path)).body['status'] === 'completed');
  await until(isCold);
  expect((await call(path)).body['result']).toBe(answer);
  const past = await call(`${path}?at=${(body['as_of'] as { sequence: number }).sequence}`);
  expect(past.body).toMatchObject({ status: 'suspended', payload: question });
});
