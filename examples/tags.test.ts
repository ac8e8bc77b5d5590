/** The example of tags in docs/guides/tasks.md. */
import { defineWorkflow } from 'conclave';
import { simulateFleet } from 'conclave/testing';
import { expect, test } from 'vitest';

const order = defineWorkflow('order');
const handler = order.handle(async (_, { step, tag }) => {
  const invoice = await step('bill', () => 17);
  tag(`invoice:${invoice}`);
});

test('finds an order by the invoice that it has made', async () => {
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({ id: 'ada', tasks: [handler] });
  const task = await fleet.submit(order, null, { tags: ['customer:42'] });
  await task.result();
  const { tasks } = await fleet.tasks({ tag: 'invoice:17' });
  expect(tasks).toMatchObject([{ id: task.id, tags: ['customer:42', 'invoice:17'] }]);
});
