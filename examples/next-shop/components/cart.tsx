'use client';
import { remoteActor } from 'conclave/browser';
import { useState, useSyncExternalStore, useTransition } from 'react';
import { startCheckout } from '../app/actions.ts';
import { catalog, price, products, totalOf, type Product } from '../shop/catalog.ts';
import type { cart } from '../shop/types.ts';
import { tokenFor } from './token.ts';

/** Follows the cart's state, so every tab of the visitor shows the same. */
export function Cart({ url, firstItems }: { url: string; firstItems: Product[] }) {
  const [actor] = useState(() => remoteActor<typeof cart>({ url, token: tokenFor('cart'), follow: 'name' }));
  const [subscribe] = useState(() => (changed: () => void) => actor.subscribe(changed).unsubscribe);
  const snapshot = useSyncExternalStore(subscribe, actor.getSnapshot, actor.getSnapshot);
  // A cart that has ended is empty, whatever it held when the server rendered the page.
  const items = snapshot.context.items ?? (snapshot.status === 'active' ? firstItems : []);
  const [isOrdering, transition] = useTransition();
  const countOf = (product: Product): number => items.filter((item) => item === product).length;
  return (
    <section aria-label="Cart">
      <h2>Cart</h2>
      {items.length === 0 && <p className="quiet">Your cart is empty.</p>}
      <ul className="rows">
        {products.filter(countOf).map((product) => (
          <li key={product}>
            <span>{`${countOf(product)} × ${catalog[product].title}`}</span>
            <span>{price(countOf(product) * catalog[product].cents)}</span>
            <button
              aria-label={`Remove ${catalog[product].title}`}
              onClick={() => actor.send({ type: 'remove', argument: product })}
            >
              Remove
            </button>
          </li>
        ))}
      </ul>
      {items.length > 0 && (
        <button
          className="primary"
          disabled={isOrdering}
          onClick={() => transition(() => startCheckout(crypto.randomUUID()))}
        >
          Check out for {price(totalOf(items))}
        </button>
      )}
    </section>
  );
}
