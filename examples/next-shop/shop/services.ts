/** Stand-ins for a payment provider and a carrier. Real ones take the key, so that a repeated step has no second effect. */
import { CardDeclined } from './types.ts';

export const services = {
  async charge(card: string, cents: number, key: string): Promise<void> {
    if (!card.startsWith('4242')) throw new CardDeclined('The card was declined.');
    console.log(`charged ${cents} cents with the key ${key}`);
  },
  async ship(key: string): Promise<void> {
    console.log(`shipped a parcel with the key ${key}`);
  },
};

export type Services = typeof services;
