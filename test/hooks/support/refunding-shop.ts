/** Orders that are charged and shipped, and refunded by their hook. A step fails while its name is in `down`. */
import { defineWorkflow, DoNotRetry } from '../../../src/index.ts';

export function refundingShop(failing) {
  const [down, effects] = [new Set(failing), []];
  const act = (step, name) =>
    step(name, () => {
      if (down.has(name)) throw new DoNotRetry(`cannot ${name}`);
      effects.push(name);
    });
  const [order, bank] = [defineWorkflow('order'), defineWorkflow('bank')];
  const pay = (payload, { step, call }, name) =>
    payload === 'in a child' ? call(name, bank.task(name)) : act(step, name);
  const tasks = [
    bank.handle(({ payload }, { step }) => act(step, payload)),
    order.handle(
      async ({ payload }, context) => {
        await pay(payload, context, 'charge');
        await act(context.step, 'ship');
      },
      { onFailure: ({ payload }, context) => pay(payload, context, 'refund') },
    ),
    defineWorkflow('basket').handle((_, { call }) => call('order', order.task(null))),
  ];
  return { down, effects, tasks };
}
