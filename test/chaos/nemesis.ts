/** Runs a fault schedule: injects each round's faults, waits for its duration, and undoes them. */
import { assertNever } from '../../src/lib/assert.ts';
import { serverNames, type ClusterServers, type ServerName } from '../support/cluster-servers.ts';
import type { AgentSupervisor } from './agent-supervisor.ts';
import type { Links, Place, Undo } from './network.ts';
import { damageReplica, starveOfFiles } from './read-faults.ts';
import type { Fault, Round, FaultKind, FaultTarget } from './schedule.ts';
import { noLinkFaults, type LinkFaults } from './link-faults.ts';

export interface Stage {
  readonly servers: ClusterServers;
  readonly serverPlaces: Readonly<Record<ServerName, Place>>;
  readonly disks: Readonly<Record<ServerName, string>>;
  readonly supervisor: AgentSupervisor;
  readonly links: Links | null;
  /** The leader of the latest term; null before the first term. */
  readonly leader: () => string | null;
  /** Called just before a fault hits the leader. */
  readonly onLeaderStruck: (verb: FaultKind) => void;
  /** A round with faults begins. */
  readonly onStrike: () => void;
  /** Called when a round's faults are undone. */
  readonly onHeal: () => void;
  readonly say: (line: string) => void;
}

/** How long all servers stay down. */
const AWAY_MS = 1_500;

/** Returns the number of faults of each kind. All are undone when it returns. */
export async function injectFaults(
  stage: Stage,
  rounds: readonly Round[],
): Promise<ReadonlyMap<FaultKind | 'calm', number>> {
  const counts = new Map<FaultKind | 'calm', number>();
  for (const [i, { ms, faults }] of rounds.entries()) {
    const undos: Undo[] = [];
    const words = faults.map((fault) => JSON.stringify(fault)).join(' ');
    stage.say(`round ${i + 1} of ${rounds.length}, ${(ms / 1_000).toFixed(1)} s: ${words || 'calm'}`);
    if (faults.length > 0) stage.onStrike();
    for (const fault of faults) {
      undos.push(await strike(stage, fault));
      counts.set(fault.verb, (counts.get(fault.verb) ?? 0) + 1);
    }
    if (faults.length === 0) counts.set('calm', (counts.get('calm') ?? 0) + 1);
    await pass(ms);
    for (const undo of undos) await undo();
    stage.onHeal();
  }
  return counts;
}

async function strike(stage: Stage, fault: Fault): Promise<Undo> {
  const { servers, supervisor, serverPlaces } = stage;
  switch (fault.verb) {
    case 'kill server':
      await servers.kill(fault.server);
      return () => servers.restart(fault.server);
    case 'pause server':
      servers.signal(fault.server, 'SIGSTOP');
      return async () => servers.signal(fault.server, 'SIGCONT');
    case 'kill all servers':
      await Promise.all(serverNames.map((name) => servers.kill(name)));
      await pass(AWAY_MS);
      await Promise.all(serverNames.map((name) => servers.restart(name)));
      return nothing;
    case 'cut off server':
      return (await stage.links?.unplug(serverPlaces[fault.server])) ?? nothing;
    case 'cut servers':
      return cutServers(stage, fault);
    case 'fill disk':
      return fillDisk(stage, fault.server);
    case 'starve server':
      return starveOfFiles(servers, fault.server);
    case 'damage replica':
      return damageReplica(servers, fault.server, stage.disks[fault.server]);
    case 'kill leader':
    case 'kill agent':
      return ofAgent(stage, fault, async (id) => {
        await supervisor.kill(id);
        return async () => supervisor.revive(id);
      });
    case 'pause leader':
    case 'pause agent':
      return ofAgent(stage, fault, async (id) => {
        supervisor.signal(id, 'SIGSTOP');
        return async () => supervisor.signal(id, 'SIGCONT');
      });
    case 'cut off leader':
    case 'cut off agent':
      return ofAgent(stage, fault, (id) => cutOff(stage, id));
    case 'cut agent':
      return ofAgent(stage, fault, (id) => cutAgent(stage, { ...fault, id }));
    case 'jump clocks':
      for (const [id, ms] of fault.byMs) supervisor.setWallSkew(id, ms);
      // Restoring the clock is another jump.
      return async () => {
        for (const [id] of fault.byMs) supervisor.setWallSkew(id, 0);
      };
    case 'swallow acknowledgements':
      return setLinkFaults(supervisor, supervisor.ids, { ...noLinkFaults, acksSwallowed: fault.share });
    case 'delay':
      return setLinkFaults(supervisor, fault.agents, { ...noLinkFaults, delayMs: fault.ms });
    case 'slow link':
      return setLinkFaults(supervisor, fault.agents, {
        ...noLinkFaults,
        bytesPerSecond: fault.bytesPerSecond,
      });
    case 'reorder':
      return setLinkFaults(supervisor, supervisor.ids, {
        ...noLinkFaults,
        overtaken: fault.share,
        overtakenMs: fault.withinMs,
      });
    case 'stall link':
      return ofAgent(stage, fault, async (id) =>
        setLinkFaults(supervisor, [id], { ...noLinkFaults, stalled: fault.way }),
      );
    default:
      return assertNever(fault);
  }
}

const nothing: Undo = () => Promise.resolve();
const pass = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

type Struck = { readonly verb: FaultKind; readonly whom?: FaultTarget; readonly agent?: string };

/** Resolves the fault's target now. A fault for the leader does nothing before the first term. */
async function ofAgent(stage: Stage, fault: Struck, run: (id: string) => Promise<Undo>): Promise<Undo> {
  const { verb, whom = 'leader', agent = whom } = fault;
  const leader = stage.leader();
  const id = agent === 'leader' ? leader : agent;
  if (id === null) return nothing;
  if (id === leader) stage.onLeaderStruck(verb);
  return run(id);
}

function setLinkFaults(supervisor: AgentSupervisor, ids: readonly string[], linkFaults: LinkFaults): Undo {
  for (const id of ids) supervisor.setLinkFaults(id, linkFaults);
  return async () => {
    for (const id of ids) supervisor.setLinkFaults(id, noLinkFaults);
  };
}

async function cutServers(
  { links, serverPlaces }: Stage,
  { from, to, isOneWay }: Extract<Fault, { verb: 'cut servers' }>,
): Promise<Undo> {
  if (links === null) return nothing;
  const there = await links.block(serverPlaces[from], serverPlaces[to]);
  const back = isOneWay ? nothing : await links.block(serverPlaces[to], serverPlaces[from]);
  return async () => {
    await there();
    await back();
  };
}

/** A server that cannot write disables JetStream, so it is restarted once there is free space, as an operator would do. */
async function fillDisk({ links, disks, servers }: Stage, server: ServerName): Promise<Undo> {
  const free = await links?.fill(disks[server]);
  return async () => {
    await free?.();
    await servers.restart(server);
  };
}

async function cutOff({ links, supervisor }: Stage, id: string): Promise<Undo> {
  if (links !== null) return links.unplug(supervisor.placeOf(id));
  return setLinkFaults(supervisor, [id], { ...noLinkFaults, stalled: 'both' });
}

/** From one server or all, in one direction or both. */
async function cutAgent(
  { links, supervisor, serverPlaces }: Stage,
  { id, servers, way }: Extract<Fault, { verb: 'cut agent' }> & { readonly id: string },
): Promise<Undo> {
  if (links === null) {
    for (const server of servers) supervisor.setLinkFaults(id, { ...noLinkFaults, stalled: way }, server);
    return async () => supervisor.setLinkFaults(id, noLinkFaults);
  }
  const undos: Undo[] = [];
  const place = supervisor.placeOf(id);
  for (const server of servers) {
    if (way !== 'toClient') undos.push(await links.block(place, serverPlaces[server]));
    if (way !== 'toServer') undos.push(await links.block(serverPlaces[server], place));
  }
  return async () => {
    for (const undo of undos) await undo();
  };
}
