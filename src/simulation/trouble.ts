/** Runs a nemesis on a user's simulated fleet, then heals the world. */
import { DEFAULT_FLEET } from '../sdk/defaults.ts';
import type { Agent } from '../sdk/agent.ts';
import type { JoinOptions } from '../sdk/options.ts';
import { simplyWait, type Wait } from '../sdk/wait.ts';
import { checkNames } from '../wire/unknown-name.ts';
import type { FaultRates } from './engine/faults.ts';
import type { SimulatedMachines } from './machines.ts';
import { unleash, type Pace, type StrikeKind, type Victims } from './nemesis.ts';
import type { SimulatedWorld } from './world.ts';

export interface TroubleOptions {
  /** How long faults are injected, in virtual time. */
  readonly forMs: number;
  /** The fleet whose agents and ledger are targeted. Default: `default`. */
  readonly fleet?: string | undefined;
  /** Default: a fault every second or two. */
  readonly pace?: Pace | undefined;
  /** Upper bounds of the fault rates per message, append or read. Default: `worstRates`. */
  readonly rates?: Partial<FaultRates> | undefined;
}

export interface Troubled {
  readonly world: SimulatedWorld;
  readonly machines: SimulatedMachines;
  readonly wait: Wait;
  readonly join: (options: JoinOptions, wait: Wait) => Promise<Agent>;
}

/** Throws if no agent has joined the fleet, or the join error of an agent that cannot rejoin. */
export async function trouble(
  { world, machines, wait, join }: Troubled,
  options: TroubleOptions,
): Promise<Partial<Record<StrikeKind, number>>> {
  checkNames(options, { forMs: true, fleet: true, pace: true, rates: true });
  const { forMs, fleet = DEFAULT_FLEET, pace, rates } = options;
  const hosts = machines.inFleet(fleet).map(({ host }) => host.id);
  if (hosts.length === 0) throw new Error(`no agent has joined the fleet ${fleet}`);
  const strikes: Partial<Record<StrikeKind, number>> = {};
  const back = new Map<string, Promise<Agent>>();
  const victims: Victims = {
    world,
    name: fleet,
    leaderHost: () =>
      machines.inFleet(fleet).find(({ host, agent }) => host.isAlive && agent?.isLeader === true)?.host.id ??
      null,
    isRunning: (hostId) => machines.at(hostId).host.isAlive,
    kill: (hostId) => machines.at(hostId).host.crash(),
    revive: (hostId) => {
      const joining = join(machines.at(hostId).options, simplyWait);
      // The agent may be killed again before it joins. Only its last join is awaited, below.
      joining.catch(() => undefined);
      back.set(hostId, joining);
    },
  };
  const onStrike = (kind: StrikeKind): void => {
    strikes[kind] = (strikes[kind] ?? 0) + 1;
  };
  unleash(victims, {
    random: world.random(`trouble/${world.now}`),
    untilMs: world.now + forMs,
    hosts,
    ...(pace === undefined ? {} : { pace }),
    ...(rates === undefined ? {} : { rates }),
    onStrike,
  });
  await world.advance(forMs);
  world.heal();
  for (const hostId of hosts) if (!victims.isRunning(hostId)) victims.revive(hostId);
  await wait(Promise.all(back.values()));
  return strikes;
}
