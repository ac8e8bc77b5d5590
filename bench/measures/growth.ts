/** The cost of more agents: the time to assign a task, and the load on an idle leader that only monitors them. */
import { setTimeout as delay } from 'node:timers/promises';
import { startAgent, type Usage } from '../agent-pool.ts';
import { ask, endProcess } from '../processes.ts';
import { SyntheticFleet } from '../synthetic-fleet.ts';
import { assigningFleet } from './assignment.ts';
import { inTurns, quantile, ratiosOf } from './figures.ts';
import { findingOf, type Finding } from './finding.ts';

const BATCHES_IN_TURN = 200;

/** `sizes`: the smallest first; the others are compared with it. */
export async function assignmentsOf(
  sizes: readonly number[],
  { rounds }: { readonly rounds: number },
): Promise<readonly Finding[]> {
  const [least = NaN, ...others] = sizes;
  const costs = await inTurns(
    rounds,
    new Map(
      sizes.map((agents) => {
        const assign = assigningFleet(agents);
        const turn = (): Promise<number> =>
          Promise.resolve(quantile(Array.from({ length: BATCHES_IN_TURN }, assign), 0.5));
        return [String(agents), turn];
      }),
    ),
  );
  const of = (agents: number): readonly number[] => costs.get(String(agents)) ?? [];
  return others.map((agents) =>
    findingOf({
      measure: `an assignment among ${agents} agents, compared with ${least} agents`,
      unit: 'µs',
      ours: of(agents),
      ratios: ratiosOf(of(agents), of(least)),
      target: { of: 'ratio', is: 'at most', value: Math.log10(agents) / Math.log10(least) },
    }),
  );
}

interface Watching {
  readonly agents: number;
  readonly usage: () => Promise<Usage>;
  readonly end: () => Promise<void>;
}

/** The leader is real, and this process fakes the agents' heartbeats and replies. */
export async function idleLeadersOf(
  servers: string,
  sizes: readonly number[],
  { rounds, turnMs }: { readonly rounds: number; readonly turnMs: number },
): Promise<readonly Finding[]> {
  const fleets: Watching[] = [];
  for (const agents of sizes) fleets.push(await watchedFleet(servers, agents));
  // Wait until the leader has heard every agent and set the heartbeat interval.
  await delay(5 * turnMs);
  const shares = await inTurns(
    rounds,
    new Map(
      fleets.map(({ agents, usage }) => [
        String(agents),
        async () => {
          const [before, startedAt] = [await usage(), performance.now()];
          await delay(turnMs);
          return ((await usage()).cpuMs - before.cpuMs) / (performance.now() - startedAt);
        },
      ]),
    ),
  );
  for (const { end } of fleets) await end();
  return sizes.map((agents) =>
    findingOf({
      measure: `an idle leader of ${agents} agents`,
      unit: 'cores',
      ours: shares.get(String(agents)) ?? [],
      target: { of: 'ours', is: 'at most', value: 0.25 },
    }),
  );
}

async function watchedFleet(servers: string, agents: number): Promise<Watching> {
  const address = { servers, fleet: `idle_${agents}` };
  const shape = { agents: agents - 1, slots: 1, busyShare: 0, pending: 0, ended: 0 };
  const fleet = await SyntheticFleet.start({ ...address, ...shape, startedAt: Date.now() });
  fleet.beat();
  const leader = await startAgent({ ...address, id: 'leader', priority: 1 });
  return {
    agents,
    usage: () => ask<Usage>(leader, 'usage'),
    end: async () => {
      await endProcess(leader);
      await fleet.close();
    },
  };
}
