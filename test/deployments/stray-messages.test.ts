/** The check of an unread message whose type the schema lacks. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineWorkflow } from '../../src/index.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { DAY } from '../simulation/support/workflow-stage.ts';

const paid = z.object({ type: z.literal('paid') });
const shipped = z.object({ type: z.literal('shipped'), parcel: z.string() });
const union = z.discriminatedUnion('type', [paid, shipped]);
const stray = { type: 'charge.updated' };

const waitsFor =
  (type) =>
  (_, { receive }) =>
    receive('payment', { type });
const payment = waitsFor('paid');

async function checked({ messages = union, before = payment, after = before, sent = [stray] }) {
  const { fleet, deploy, pass } = await deployedFleet();
  const order = defineWorkflow('order', { messages });
  await deploy('old', [order.handle(before)]);
  const { id } = await fleet.submit(order, null);
  for (const message of sent) await fleet.send(id, message);
  await pass(5_000);
  return fleet.check(order.handle(after));
}

test.each(
  Object.entries({
    'one type': { messages: paid },
    'a discriminated union': {},
    'a plain union': { messages: z.union([paid, shipped]) },
    'a list of awaited types': { before: waitsFor(['paid', 'shipped']) },
    'an ended receive for any type': {
      before: (task, context) => context.receive('first').then(() => payment(task, context)),
      sent: [{ type: 'paid' }, stray],
    },
    'a further message without a type': { sent: [stray, 'ping'] },
  }),
)('it is listed and not refused, with %s', async (_, options) => {
  expect(await checked(options)).toMatchObject({
    ok: true,
    groups: [{ verdict: 'follows', reason: expect.stringContaining(stray.type) }],
  });
});

test('a task that cannot be replayed is judged by the types for which it has suspended', async () => {
  const before = async (task, context) => {
    if (context.saved.status === undefined) await context.save('status', 'new');
    return payment(task, context);
  };
  expect(await checked({ before })).toMatchObject({
    ok: true,
    groups: [{ verdict: 'undecided', reason: expect.stringContaining(stray.type) }],
  });
});

test.each(
  Object.entries({
    'the new code waits for any type': { after: waitsFor(undefined) },
    'the new code waits for that type': { after: waitsFor(['paid', stray.type]) },
    'the task waits for no message': { before: (_, { sleep }) => sleep('wait', DAY) },
    'a later message of a known type is invalid': { sent: [stray, { type: 'shipped' }] },
  }),
)('the task is refused if %s', async (_, options) => {
  expect(await checked(options)).toMatchObject({ ok: false, groups: [{ verdict: 'refused' }] });
});
