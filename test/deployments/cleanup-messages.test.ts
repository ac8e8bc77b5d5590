/** Which task gets a message to a name, while its cancelled holder cleans up and a new task waits behind that. */
import { expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { DAY, HOUR, MINUTE } from '../simulation/support/workflow-stage.ts';
import { lenient } from '../support/lenient.ts';
import { formatFor } from '../../src/domain/base/format-table.ts';

const cases = {
  'a type that the cleanup waits for': ['holder', {}],
  'one of several types': ['holder', { type: ['lost', 'returned'] }],
  'a holder that has gone cold': ['holder', { waitMs: 5 * HOUR }],
  'another type': ['next', { type: 'lost' }],
  'a wait for any type': ['next', { type: null }],
  'a wait from before the cancellation': ['next', { isEarly: true }],
  orStart: ['next', { options: { orStart: null } }],
};

test.each(Object.entries(cases))('the recipient, with %s', async (_name, [expected, given]) => {
  const { type = 'returned', waitMs = 1_000, isEarly, options } = given;
  const { fleet, deploy, pass } = await deployedFleet({ formatDelayMs: 1_000 });
  const order = defineWorkflow('order', { ...lenient, cleanupMs: DAY });
  await deploy('worker', [
    order.handle(async (_, { step, receive }) => {
      await step('charge', () => 'receipt'.repeat(1_000));
      if (!isEarly) await receive('delivered', { type: 'delivered' }).catch(() => null);
      await receive('back', { type: type ?? undefined, cancellable: false });
    }),
  ]);
  const submit = () => fleet.submit(order, null, { name: 'tea' });
  const holder = await submit();
  await pass(MINUTE);
  await holder.cancel();
  const next = await submit();
  await pass(waitMs);
  const { id } = await fleet.named(order, 'tea').send({ type: 'returned' }, options);
  expect(next.id).not.toBe(holder.id);
  expect(id).toBe({ holder, next }[expected].id);
});

const upTo = (length) => Array.from({ length }, (_, n) => n);
const crowds = {
  'six waits': { others: upTo(5).map((n) => `other ${n}`) },
  'a long name': { others: ['x'.repeat(200)] },
  'three hundred waits, and a holder that has gone cold': { others: upTo(300).map(String), waitMs: 5 * HOUR },
  'six waits, in format 10': { others: upTo(5).map(String), formatMax: formatFor.openWaits - 1 },
};

/** The cleanup of `holder` waits for a message of each type in `others`, and last for `refunded`. */
async function bookings({ others, waitMs = 1_000, formatMax = formatFor.openWaits }) {
  const { fleet, deploy, pass } = await deployedFleet({ formatMax, warmBytes: 1 });
  const booking = defineWorkflow('booking');
  await deploy('worker', [
    booking.handle(async (_, { step, receive }) => {
      await step('charge', () => 'receipt'.repeat(1_000));
      await receive('arrival', { type: 'arrived' }).catch(() => null);
      await Promise.all([...others, 'refunded'].map((type) => receive(type, { type, cancellable: false })));
    }),
  ]);
  const submit = () => fleet.submit(booking, null, { name: 'room' });
  const holder = await submit();
  await pass(MINUTE);
  await holder.cancel();
  const next = await submit();
  await pass(waitMs);
  const recipientOf = async (type) => (await fleet.named(booking, 'room').send({ type })).id;
  return { holder, next, recipientOf };
}

test.each(Object.entries(crowds))('a cleanup gets its confirmation, with %s', async (_name, crowd) => {
  const { holder, next, recipientOf } = await bookings(crowd);
  expect([await recipientOf('arrived'), await recipientOf('refunded')]).toEqual([next.id, holder.id]);
});

test('a message is refused if the types of a cleanup exceed what its suspension can list', async () => {
  const others = upTo(200).map((n) => String(n).padEnd(200, 'x'));
  const { holder, recipientOf } = await bookings({ others });
  await expect(recipientOf('refunded')).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(await recipientOf(others[0])).toBe(holder.id);
});
