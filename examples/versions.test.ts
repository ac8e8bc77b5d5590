/** The examples of docs/guides/versions.md. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineWorkflow } from 'conclave';
import { simulateFleet } from 'conclave/testing';

test('a new step runs only for the orders that the new version began', async () => {
  const checked: string[] = [];
  const [reserve, ship] = [() => 'reserved', () => 'shipped'];
  const check = ({ key }: { readonly key: string }) => checked.push(key);
  const earlier = defineWorkflow('order');
  const earlierHandler = earlier.handle(async (_, { step, sleep }) => {
    await step('reserve', reserve);
    await sleep('settle', 60_000);
    await step('ship', ship);
  });

  const order = defineWorkflow('order', { version: 2 });
  const handler = order.handle(async ({ startVersion }, { step, sleep }) => {
    await step('reserve', reserve);
    if (startVersion >= 2) await step('check', check); // orders that version 1 began skip it
    await sleep('settle', 60_000);
    await step('ship', ship);
  });

  const { joinFleet, pass } = simulateFleet({ seed: 1 });
  const old = await joinFleet({ id: 'old', tasks: [earlierHandler] });
  const { fleet } = await joinFleet({ id: 'client' });
  const first = await fleet.submit(earlier);
  await pass(1_000);
  await joinFleet({ id: 'new', tasks: [handler] });
  await old.leave();
  const second = await fleet.submit(order);
  await first.result();
  await second.result();
  expect(checked).toEqual([expect.stringContaining(second.id)]);
});

test('migrate converts a payload in euros, and leaves one in cents', async () => {
  const inEuros = z.object({ euros: z.number() });
  const payment = defineWorkflow('payment', {
    version: 2,
    payload: z.object({ cents: z.number() }),
    migrate: (payload) => {
      const old = inEuros.safeParse(payload);
      return old.success ? { cents: Math.round(old.data.euros * 100) } : payload;
    },
  });

  const { joinFleet } = simulateFleet({ seed: 1 });
  const { fleet } = await joinFleet({ id: 'new', tasks: [payment.handle(({ payload }) => payload.cents)] });
  for (const payload of [{ euros: 12 }, { cents: 1_200 }]) {
    const task = await fleet.submit({ type: 'payment', payload });
    expect(await task.result()).toBe(1_200);
  }
});
