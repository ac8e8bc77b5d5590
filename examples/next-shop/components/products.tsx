'use client';
import { useState } from 'react';
import { addToCart } from '../app/actions.ts';
import { catalog, price, products, type Product } from '../shop/catalog.ts';

export function Products() {
  const [problem, setProblem] = useState<string | null>(null);
  const add = (product: Product): void =>
    void addToCart(product).then(setProblem, () => setProblem('The shop cannot be reached right now.'));
  return (
    <section aria-label="Products">
      <h2>Products</h2>
      <ul className="rows">
        {products.map((product) => (
          <li key={product}>
            <span>{catalog[product].title}</span>
            <span>{price(catalog[product].cents)}</span>
            <button aria-label={`Add ${catalog[product].title}`} onClick={() => add(product)}>
              Add
            </button>
          </li>
        ))}
      </ul>
      <p role="alert">{problem}</p>
    </section>
  );
}
