/** An order that can fail or be cancelled at any moment. Each payment ends in a shipment or a refund, never both. */
import { beforeEach, describe, expect, test } from 'vitest';
import { z } from 'zod';
import { ConclaveError, defineWorkflow, DoNotRetry } from 'conclave';
import { simulateFleet, type SimulationOptions } from 'conclave/testing';

const MINUTE = 60_000;
const DAY = 86_400_000;

/** Stands for a warehouse and a bank. Each call is safe to repeat. */
class Shop {
  readonly effects = new Set<string>();
  /** The call that fails, and the one that is refused. */
  down = '';
  refused = '';
  packing = (): Promise<unknown> => Promise.resolve();
  reserve = (_order: string): void => this.#do('reserve');
  release = (_order: string): void => this.#do('release');
  refund = (charge: string): void => this.#do(`refund ${charge}`);
  ship = (_order: string, charge: string): Promise<void> =>
    this.packing().then(() => {
      if (this.effects.has(`refund ${charge}`)) throw new DoNotRetry('its payment is refunded');
      return this.#do(`ship ${charge}`);
    });
  hasShipped = (charge: string): boolean => this.effects.has(`ship ${charge}`);

  #do(effect: string): void {
    if (effect === this.refused) throw new DoNotRetry(`${effect} is refused`);
    if (effect === this.down) throw new Error(`${effect} is down`);
    this.effects.add(effect);
  }
}
let shop: Shop;
beforeEach(() => void (shop = new Shop()));

const order = defineWorkflow('order', {
  messages: z.object({ type: z.literal('paid'), charge: z.string() }),
});
const orderHandler = order.handle(async ({ id }, { step, receive, undoAll }) => {
  await step('reserve', () => shop.reserve(id), { undo: () => shop.release(id) });
  const paid = await receive('payment', { type: 'paid', timeoutMs: 3 * DAY });
  if (paid === null) return undoAll();
  await step('ship', () => shop.ship(id, paid.charge), { commits: true });
});

const payment = defineWorkflow('payment', { payload: z.object({ name: z.string(), charge: z.string() }) });
const paymentHandler = payment.handle(async ({ payload: { name, charge } }, { send, outcome, step }) => {
  try {
    await send('tell', { type: order, name }, { type: 'paid', charge });
    await outcome('ended', { type: order, name });
  } catch (error) {
    const isLate = error instanceof ConclaveError && ['NOT_FOUND', 'CONFLICT'].includes(error.code);
    if (!isLate) throw error;
  }
  if (await step('check', () => shop.hasShipped(charge))) return 'kept';
  await step('refund', () => shop.refund(charge));
  return 'refunded';
});

async function shopOf(options: SimulationOptions) {
  const simulation = simulateFleet(options);
  for (const id of ['ada', 'bob']) await simulation.joinFleet({ id, tasks: [orderHandler, paymentHandler] });
  const fleet = await simulation.connectFleet();
  const name = 'order-17';
  const place = () => fleet.submit(order, null, { name, once: true });
  const pay = (charge: string) => fleet.submit(payment, { name, charge }, { name: charge, once: true });
  const settle = async (charge: string) => (await pay(charge)).result();
  return { ...simulation, fleet, place, pay, settle };
}

describe.each([{ seed: 1 }, { seed: 2, crashes: 0.3 }, { seed: 3, crashes: 0.3 }])('with %o', (options) => {
  test('a paid order ships, a repeated webhook does nothing, and a second payment is refunded', async () => {
    const { place, settle } = await shopOf(options);
    await place();
    expect([await settle('a'), await settle('a'), await settle('b')]).toEqual(['kept', 'kept', 'refunded']);
    expect([...shop.effects]).toEqual(['reserve', 'ship a', 'refund b']);
  });

  test.each(['timeout', 'cancellation'])('a payment after the %s is refunded', async (cause) => {
    const { place, settle, pass } = await shopOf(options);
    const task = await place();
    await pass(cause === 'timeout' ? 4 * DAY : DAY);
    if (cause === 'cancellation') await task.cancel();
    await settle('a');
    expect([...shop.effects]).toEqual(['reserve', 'release', 'refund a']);
  });

  test('a refused shipment is undone, and a later payment is refunded too', async () => {
    const { place, settle } = await shopOf(options);
    shop.refused = 'ship a';
    await place();
    await settle('a');
    await settle('b');
    expect([...shop.effects]).toEqual(['reserve', 'release', 'refund a', 'refund b']);
  });

  test('a payment is refunded if its order is cancelled before it has begun', async () => {
    const { fleet, place, pay, settle, pass } = await shopOf(options);
    await fleet.pause('type:order');
    const task = await place();
    await pay('a');
    await pass(MINUTE);
    await task.cancel();
    await settle('a');
    expect([...shop.effects]).toEqual(['refund a']);
  });

  test('an order that is cancelled while it ships completes, and keeps its payment', async () => {
    const { place, pay, settle, pass, sleep } = await shopOf(options);
    shop.packing = () => sleep(2 * MINUTE);
    const task = await place();
    await pay('a');
    await pass(MINUTE);
    await task.cancel();
    expect([await settle('a'), await task.status()]).toEqual(['kept', 'completed']);
    expect([...shop.effects]).toEqual(['reserve', 'ship a']);
  });
});

test('an order that has failed in an outage is not shipped after its refund', async () => {
  const { fleet, place, settle } = await shopOf({ seed: 1 });
  shop.down = 'ship a';
  const task = await place();
  await settle('a');
  shop.down = '';
  await fleet.retry(task.id);
  await task.outcome();
  expect([...shop.effects].filter((effect) => effect !== 'release')).toEqual(['reserve', 'refund a']);
});

test('a refund that has failed can be retried', async () => {
  const { fleet, pay } = await shopOf({ seed: 1 });
  shop.down = 'refund a';
  const task = await pay('a');
  expect(await task.outcome()).toMatchObject({ status: 'failed' });
  shop.down = '';
  await fleet.retry(task.id);
  expect(await fleet.named(payment, 'a').result()).toBe('refunded');
});
