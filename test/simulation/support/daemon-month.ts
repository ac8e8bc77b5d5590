/** Days of crashes and rolling deployments under 30 daemons. Every agent is electable, so the faults hit leaders too. */
import { expect } from 'vitest';
import { daemonFleet } from './daemon-fleet.ts';

const DAEMONS = 30;
const DAY_MS = 86_400_000;
const slots = { a: 12, b: 12, c: 12, d: 24 };

export async function liveFor(days: number, seed: number): Promise<void> {
  const { join, submit, pass, world, hostOf, agentOf, owners, overlaps, ledger, spread, report } =
    await daemonFleet({ seed, hubs: [] });
  const random = world.random('month');
  const ids = Object.keys(slots);
  const boot = (id) => join(id, { electable: true, slots: slots[id] });
  const recover = async (fault) => {
    const deadline = world.now + 60_000;
    await fault();
    while (owners.size < DAEMONS && world.now < deadline) await pass(100);
    expect(owners.size).toBe(DAEMONS);
  };
  const restUntil = async (at) => {
    await pass(180_000);
    expect(spread()).toEqual({ a: 6, b: 6, c: 6, d: 12 });
    const entries = ledger.length;
    await pass(at - world.now);
    expect(ledger.slice(entries)).toEqual([]);
  };
  for (const id of ids) await boot(id);
  await recover(() => submit(DAEMONS));
  for (let day = 0; day < days; day += 1) {
    // The second crash often comes while daemons are moving back after the first.
    for (const id of [ids[random.below(4)], ids.find((each) => agentOf(each).isLeader)]) {
      await recover(() => hostOf(id).crash());
      await boot(id);
      await pass(29_000 + random.below(5_000));
    }
    await restUntil((day + 0.5) * DAY_MS);
    for (const id of ids) {
      await recover(() => agentOf(id).leave());
      await boot(id);
      await pass(random.below(40_000));
    }
    await restUntil((day + 1) * DAY_MS);
  }
  expect([overlaps, report().problems]).toEqual([[], []]);
}
