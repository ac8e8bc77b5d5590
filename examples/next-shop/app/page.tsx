import { Cart } from '../components/cart.tsx';
import { Products } from '../components/products.tsx';
import { fleet } from '../shop/fleet.ts';
import { http } from '../shop/http.ts';
import { cart } from '../shop/types.ts';
import { currentVisitor } from '../shop/visitor.ts';

export default async function ShopPage() {
  const visitor = await currentVisitor();
  if (visitor === undefined) return null;
  const { items } = await fleet.actor(cart, visitor.id).state();
  return (
    <>
      <Products />
      <Cart url={http.url} firstItems={items} />
    </>
  );
}
