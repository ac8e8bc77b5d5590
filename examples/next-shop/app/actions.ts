'use server';
import { redirect } from 'next/navigation';
import type { Product } from '../shop/catalog.ts';
import { fleet } from '../shop/fleet.ts';
import { cart, checkout, lounge, TooMany, type Line } from '../shop/types.ts';
import { requireVisitor, signIn } from '../shop/visitor.ts';

export async function enter(form: FormData): Promise<void> {
  await signIn(form.get('name') as string);
}

/** Returns the reason if the product cannot be added. */
export async function addToCart(product: Product): Promise<string | null> {
  const { id } = await requireVisitor();
  try {
    await fleet.actor(cart, id).call('add', product, { timeoutMs: 10_000 });
    return null;
  } catch (error) {
    if (error instanceof TooMany) return error.message;
    throw error;
  }
}

/** The page chooses `order`, so a repeated request finds the same checkout. */
export async function startCheckout(order: string): Promise<void> {
  const { id } = await requireVisitor();
  await fleet.submit(checkout, { cart: id }, { name: `${id}.${order}`, once: true });
  redirect(`/orders/${order}`);
}

export async function recentLines(): Promise<Line[]> {
  await requireVisitor();
  return (await fleet.actor(lounge, 'main').state()).recent;
}
