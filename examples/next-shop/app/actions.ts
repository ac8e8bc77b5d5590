'use server';
import { mintTaskToken } from 'conclave';
import { redirect } from 'next/navigation';
import type { Product } from '../shop/catalog.ts';
import { fleet } from '../shop/fleet.ts';
import { http } from '../shop/http.ts';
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

export async function cartToken(): Promise<string> {
  const { id } = await requireVisitor();
  const grants = { send: ['remove'], context: ['items'] };
  return (await mintTaskToken({ ...http, type: cart.type, name: id, ...grants })).token;
}

/** The visitor's id is part of the name, so nobody gets a token for the order of another. */
export async function orderToken(order: string): Promise<string> {
  const { id } = await requireVisitor();
  return (await mintTaskToken({ ...http, type: checkout.type, name: `${id}.${order}`, send: ['pay'] })).token;
}

/** `as` is signed into the token, so the page cannot change its `caller`. */
export async function loungeToken(): Promise<string> {
  const as = await requireVisitor();
  const grants = { send: ['say'], events: true, start: {}, once: false };
  return (await mintTaskToken({ ...http, type: lounge.type, name: 'main', as, ...grants })).token;
}

export async function recentLines(): Promise<Line[]> {
  await requireVisitor();
  return (await fleet.actor(lounge, 'main').state()).recent;
}
