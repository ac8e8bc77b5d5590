/** Orders that are repeated by name and by key during a chaos run. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Fleet } from '../../src/index.ts';
import type { SeededRandom } from '../../src/simulation/engine/random.ts';
import { repeatOrder } from '../archive/support/repeated-orders.ts';
import { Finding, type Check } from './finding.ts';

export interface Orders {
  /** Waits for the orders that have begun. */
  close(): Promise<void>;
  check(): Check;
}

/** Orders that are under way at once. */
const CUSTOMERS = 12;

export function startOrders(fleet: Fleet, random: SeededRandom): Orders {
  const wrong = new Finding('repeated orders with a second effect or another answer');
  const options = { fleet, random, pause, note: (problem: string) => wrong.note(problem) };
  let isOpen = true;
  let orders = 0;
  const customers = Array.from({ length: CUSTOMERS }, async () => {
    do await repeatOrder(`order-${(orders += 1)}`, options);
    while (isOpen);
  });
  return {
    close: async () => {
      isOpen = false;
      await Promise.all(customers);
    },
    check: () => wrong.check(),
  };
}
