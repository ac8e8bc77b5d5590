/** Repeats names and keys under faults, in a fleet that archives everything at once. */
import type { Fleet } from '../../../src/sdk/fleet.ts';
import { repeatOrder } from '../../archive/support/repeated-orders.ts';
import type { Workload, WorkloadOptions } from './workload.ts';

export function keepOrdering(client: Fleet, options: WorkloadOptions): Workload {
  const { fleet, checker, untilMs, askMs } = options;
  const { world } = fleet;
  const random = options.random.fork('orders');
  const pause = (ms: number) => new Promise<void>((resolve) => world.after(ms, resolve));
  const note = (problem: string): void => checker.note(problem);
  const workload = { pending: 0 };
  let orders = 0;
  const next = (): void => {
    if (world.now >= untilMs) return;
    world.after(6 * random.within(askMs), next);
    const name = `order-${(orders += 1)}`;
    workload.pending += 1;
    const run = repeatOrder(name, { fleet: client, random: random.fork(name), pause, note });
    world.track(run);
    void run.then(() => (workload.pending -= 1));
  };
  next();
  return workload;
}
