/** Version 2 saves cents instead of euros. An order that began before the deployment ends on the old code. */
import { defineWorkflow, joinFleet, type TaskHandler } from 'conclave';

const orderV1 = defineWorkflow('order').handle(async (_, { step, receive }) => {
  const euros = await step('price', () => 12);
  await receive('paid');
  return `version 1 charged ${euros} euros`;
});
const orderV2 = defineWorkflow('order', { version: 2 }).handle(async (_, { step, receive }) => {
  const cents = await step('price', () => 1200);
  await receive('paid');
  return `version 2 charged ${cents / 100} euros`;
});

const deploy = (tasks: TaskHandler[]) =>
  joinFleet({ servers: process.env['NATS_URL'], fleet: 'shop', id: 'worker', tasks });

const before = await deploy([orderV1]);
const earlier = await before.fleet.submit({ type: 'order' });
while ((await earlier.status()) !== 'suspended') await new Promise((resolve) => setTimeout(resolve, 50));
await before.leave();

const after = await deploy([orderV1, orderV2]);
const later = await after.fleet.submit({ type: 'order' });
for (const { id } of [earlier, later]) {
  const order = after.fleet.handle(id);
  await order.send('paid');
  console.log(await order.result());
}
await after.leave();
