/**
 * Orders that are placed again after they have ended, by name or by key, from a client or from a workflow. Each run of an order charges
 * its till, so the till counts the effects. The seeded simulation and the chaos run both use them.
 */
import { defineActor } from '../../../src/plain-actors/define.ts';
import type { Fleet } from '../../../src/sdk/fleet.ts';
import type { SeededRandom } from '../../../src/simulation/engine/random.ts';
import { defineWorkflow } from '../../../src/sdk/definition/task.ts';

/** Enough for any run of lost attempts. */
const retries = { maxRetries: 100, backoff: { firstMs: 100, maxMs: 2_000 } };
const REPEATS = 3;

const till = defineActor('till', {
  state: () => ({ charges: 0, tips: 0 }),
  defaults: retries,
  methods: {
    charge: ({ state }) => (state.charges += 1),
    tip: ({ state }) => (state.tips += 1),
    close({ state, end }) {
      end();
      return state;
    },
  },
});

const order = defineWorkflow('order').handle(({ payload }, { request }) =>
  request('charge', { type: till, name: payload }, { type: 'charge' }),
);

const reorder = defineWorkflow('reorder').handle(async ({ payload: task }, { start, outcome }) => {
  const { id } = await start('again', task);
  return (await outcome('result', id)).id;
});

export const orderHandlers = { till: till.handle().handler, order: order.handler, reorder: reorder.handler };

export interface OrderOptions {
  readonly fleet: Fleet;
  readonly random: SeededRandom;
  readonly pause: (ms: number) => Promise<unknown>;
  readonly note: (problem: string) => void;
}

/** Plays the whole life of one order. It outlasts any fault, and leaves nothing open. */
export async function repeatOrder(name: string, { fleet, random, pause, note }: OrderOptions): Promise<void> {
  /** The answer, or the code of a lasting refusal. */
  const ask = async (call: () => Promise<unknown>): Promise<unknown> => {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (error.isRetryable !== true) return error.code ?? String(error);
        await pause(500);
      }
    }
  };
  const check = async (what: string, call: () => Promise<unknown>, expected: unknown): Promise<void> => {
    const [found, wanted] = [JSON.stringify(await ask(call)), JSON.stringify(expected)];
    if (found !== wanted) note(`${name}: ${what} gave ${found} instead of ${wanted}`);
  };
  const isNamed = random.next() < 0.6;
  const task = {
    type: 'order',
    payload: name,
    ...retries,
    ...(isNamed ? { name, once: true } : { idempotencyKey: name }),
  };
  const submit = async () => (await fleet.submit(task)).id;
  const call = (method: string) => () =>
    fleet.actor(till, name).call(method, undefined, { idempotencyKey: method });
  const id = await ask(submit);
  const result = async () => (await fleet.task(id)).result;
  await check('the first run', async () => (await fleet.submit(task)).result(), 1);
  await check('the first tip', call('tip'), 1);

  const fromWorkflow = (round: number) => async () =>
    (
      await fleet.submit({ type: 'reorder', payload: task, ...retries, idempotencyKey: `${name}-${round}` })
    ).result();
  const repeats = [
    () => check('a submit', submit, id),
    (round: number) => check('a start', fromWorkflow(round), id),
    () => check('a tip', call('tip'), 1),
    () => check('the view', result, 1),
    () => check('a cancellation', () => fleet.cancel(id), 'ALREADY_ENDED'),
  ];
  for (let round = 0; round < REPEATS; round += 1) {
    await pause(random.below(8_000));
    await Promise.all(repeats.filter(() => random.next() < 0.4).map((repeat) => repeat(round)));
  }
  await check('the till', call('close'), { charges: 1, tips: 1 });
  await pause(random.below(8_000));
  await check('the closed till', call('close'), { charges: 1, tips: 1 });
  if (random.next() < 0.7) return;
  await ask(() => fleet.delete(id));
  await check('a cancellation after the deletion', () => fleet.cancel(id), 'NOT_FOUND');
}
