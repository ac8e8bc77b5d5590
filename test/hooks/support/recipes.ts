/** Runs a recipe of docs/guides/hooks.md as it is printed, and has the shop that the recipes serve. */
import { defineActor, defineWorkflow } from '../../../src/index.ts';
import { recipesOf } from '../../support/docs.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';

export const runRecipe = recipesOf('docs/guides/hooks.md');

/** An order's result is what `look` has returned in a step, a child and a call. */
export function shop(look) {
  const stock = defineActor('stock', {
    state: () => ({}),
    methods: { reserve: ({ step }) => step('query', look) },
  });
  const order = defineWorkflow('order');
  const placeOrder = async ({ payload }, { step, sleep, call, request, log }) => {
    log('placed', { items: 2 });
    const charged = await step('charge', look);
    await sleep('cool', 1_100);
    if (payload === 'bad') throw new RangeError('out of tea', { cause: new Error('no harvest') });
    return [
      charged,
      await call('pack', { type: 'pack' }),
      await request('reserve', { type: stock, name: 'tea' }, { type: 'reserve' }),
    ];
  };
  const others = [stock.handle(), { type: 'pack', handler: look }];
  return { order, placeOrder, others, tasks: [order.handle(placeOrder), ...others] };
}

/** `joinFleet` and `connectFleet` for a new fleet of `withFleets`. */
export function entryPoints({ join, client, freshName }) {
  const fleet = freshName();
  return {
    joinFleet: (options) => join({ fleet, log: silentLog, ...options }),
    connectFleet: (options) => client(fleet, options),
  };
}
