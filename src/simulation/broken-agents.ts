/**
 * The fault of an agent that stays alive while its handlers throw. It uses up retries, so it can fail a correct program. That is why it is
 * none of the nemesis's kinds, and has its own random numbers: a seed gives the same faults as before unless a test asks for this one.
 */
import type { SeededRandom } from './engine/random.ts';
import type { SimulatedWorld } from './world.ts';

const LULL_MS = { min: 200, max: 10_000 };
/** Long enough for an exclusion and its first probes. */
const LASTS_MS = { min: 5_000, max: 120_000 };

interface BreakOptions {
  readonly random: SeededRandom;
  /** Virtual time at which the last fault ends. */
  readonly untilMs: number;
  readonly hosts: readonly string[];
}

/** Puts one host at a time into `broken`, as virtual time passes. A restart does not repair it. */
export function breakAgents(world: SimulatedWorld, broken: Set<string>, options: BreakOptions): void {
  const { random, untilMs, hosts } = options;
  const hostId = hosts[random.below(hosts.length)];
  if (world.now >= untilMs || hostId === undefined) return;
  broken.add(hostId);
  world.after(Math.min(random.within(LASTS_MS), untilMs - world.now), () => {
    broken.delete(hostId);
    world.after(random.within(LULL_MS), () => breakAgents(world, broken, options));
  });
}

/** The error has no stack, because reports carry that, and a trace must not depend on where the code is installed. */
export function throwIfBroken(broken: ReadonlySet<string>, hostId: string): void {
  if (broken.has(hostId))
    throw Object.assign(new Error(`agent ${hostId} is broken by the simulation`), { stack: '' });
}
