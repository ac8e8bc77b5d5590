/** A workflow that reserves an item, waits up to three days for its payment, and ships it. */
import { defineWorkflow, joinFleet } from 'conclave';
import { z } from 'zod';

const DAY = 86_400_000;
const purchase = defineWorkflow('purchase', {
  payload: z.object({ item: z.string() }),
  messages: z.object({ type: z.literal('paid') }),
  result: z.string(),
});

const handler = purchase.handle(async ({ payload: { item } }, { step, receive, undoAll }) => {
  await step('reserve', () => console.log(`reserving ${item}`), { undo: () => console.log('releasing it') });
  const payment = await receive('payment', { type: 'paid', timeoutMs: 3 * DAY });
  if (payment === null) {
    await undoAll();
    return 'not paid';
  }
  await step('ship', () => console.log(`shipping ${item}`), { commits: true });
  return 'shipped';
});

const agent = await joinFleet({ servers: process.env['NATS_URL'], id: 'purchases', tasks: [handler] });
const name = `purchase-${Date.now()}`; // in a real program, the order's id
const task = await agent.fleet.submit(purchase, { item: 'tea' }, { name, once: true });
// Any process can send this, also days later.
await agent.fleet.named(purchase, name).send({ type: 'paid' });
console.log(await task.result());
await agent.leave();
