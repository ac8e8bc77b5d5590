/** The code of the actors and the workflow. Only the agent imports it. */
import type { TaskHandler } from 'conclave';
import { catalog, price, totalOf } from './catalog.ts';
import type { Services } from './services.ts';
import { CardDeclined, cart, checkout, lounge, TooMany, type Progress } from './types.ts';

export const cartHandler = cart.handle({
  add({ state }, product) {
    const { title, limit } = catalog[product];
    if (state.items.filter((item) => item === product).length >= limit)
      throw new TooMany(`${title}: at most ${limit} per order.`);
    state.items.push(product);
  },
  remove({ state }, product) {
    if (state.items.includes(product)) state.items.splice(state.items.lastIndexOf(product), 1);
  },
  take: ({ state }) => state.items.splice(0),
  putBack: ({ state }, items) => void state.items.push(...items),
});

export const loungeHandler = lounge.handle({
  say({ state, caller, emit }, text) {
    const line = { number: (state.recent.at(-1)?.number ?? 0) + 1, from: caller?.name ?? 'The shop', text };
    state.recent = [...state.recent, line].slice(-20);
    emit(line);
  },
});

export function checkoutHandler(services: Services): TaskHandler {
  return checkout.handle(
    async ({ id, name = id, payload }, { request, send, receive, step, sleep, write }) => {
      const show = (stage: Progress['stage'], text: string): void => write({ stage, text });
      const itsCart = { type: cart, name: payload.cart };

      const items = await request('take the cart', itsCart, { type: 'take' });
      if (items.length === 0) return show('done', 'Your cart was empty.');
      const cents = totalOf(items);
      show('unpaid', `Ordered ${items.map((item) => catalog[item].title).join(', ')} for ${price(cents)}.`);

      for (let round = 1; ; round += 1) {
        const payment = round > 5 ? null : await receive(`payment ${round}`, { timeoutMs: 15 * 60_000 });
        if (payment === null) {
          await send('put back', itsCart, { type: 'putBack', argument: items });
          return show('done', 'The order was not paid. Its items are back in your cart.');
        }
        try {
          await step(`charge ${round}`, () => services.charge(payment.card, cents, `${name}.${round}`));
          break;
        } catch (error) {
          if (!(error instanceof CardDeclined)) throw error;
          show('declined', error.message);
        }
      }

      show('working', 'Paid. We are packing your parcel.');
      await sleep('packing', 2_000);
      await step('ship', ({ key }) => services.ship(key));
      return show('done', 'Shipped.');
    },
  );
}
