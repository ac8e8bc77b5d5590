/**
 * A nemesis: injects faults into a simulated fleet at random intervals. The kind, target and time of each fault depend only on
 * the seed. Faults may outlast the nemesis, so heal the world and revive killed agents afterwards.
 */
import type { FaultRates } from './engine/faults.ts';
import type { Range, SeededRandom } from './engine/random.ts';
import type { SimulatedWorld } from './world.ts';

/** The fleet under test. */
export interface Victims {
  readonly world: SimulatedWorld;
  /** The name of the fleet, whose ledger is also a target. */
  readonly name: string;
  /** The host of the leader, if there is one. */
  leaderHost(): string | null;
  /** Whether an agent is running or starting on the host. */
  isRunning(hostId: string): boolean;
  kill(hostId: string): void;
  /** Starts the agent of that host again, in a fresh process. */
  revive(hostId: string): void;
  /** Tells the host's agent to leave. If absent, the `leave` fault is never chosen. */
  leave?(hostId: string): void;
}

/** Frequency and duration of faults, in virtual milliseconds. */
export interface Pace {
  /** Time between faults. */
  readonly lullMs: Range;
  /** How long a fault lasts. */
  readonly lastsMs: Range;
  /** How long one set of network and ledger fault rates lasts. A third of these phases have no such faults. */
  readonly phaseMs: Range;
}

export interface NemesisOptions {
  readonly random: SeededRandom;
  /** Virtual time after which no new fault starts. */
  readonly untilMs: number;
  /** The hosts to target. */
  readonly hosts: readonly string[];
  /** Default: `restlessPace`. */
  readonly pace?: Pace;
  /** Upper bounds of the fault rates per message, append or read. Default: `worstRates`. */
  readonly rates?: Partial<FaultRates>;
  /** The faults to choose from. Listing a kind twice doubles its weight. Default: `strikeKinds`. */
  readonly kinds?: readonly StrikeKind[];
  readonly onStrike?: (kind: StrikeKind, hostId: string) => void;
}

/** A fault every second or two. */
export const restlessPace: Pace = {
  lullMs: { min: 200, max: 3_000 },
  lastsMs: { min: 100, max: 9_000 },
  phaseMs: { min: 2_000, max: 10_000 },
};

export const worstRates: FaultRates = {
  drop: 0.1,
  duplicate: 0.1,
  delay: 0.02,
  reorder: 0.1,
  appendLost: 0.05,
  appendDelayed: 0.03,
  ackLost: 0.1,
  notStored: 0.05,
  commitSlow: 0.03,
  commitDies: 0.03,
  failOver: 0.003,
  ackRepeated: 0.5,
  readUnavailable: 0.1,
  readStale: 0.1,
  connectUnavailable: 0.2,
  followerStops: 0.02,
  followerLate: 0.02,
  bytesLinger: 0.5,
};

/** Up to an hour either way, to show that no expiry depends on a wall clock. */
const SKEW_MS = { min: -3_600_000, max: 3_600_000 };
const RESTART_MS = { min: 50, max: 3_000 };
const LAME_DUCK_MS = { min: 500, max: 5_000 };
const CALM_SHARE = 0.33;
const LEADER_SHARE = 0.4;
/** The share of its messages that a damaged replica cannot read. */
const DAMAGED_SHARE = 0.2;

export const strikeKinds = [
  'kill',
  'pause',
  'cut',
  'cutIn',
  'cutOut',
  'leave',
  'skew',
  'brokerRestart',
  'lameDuck',
  'holdAppend',
  'swallowAck',
  'releaseHeld',
  'diskFull',
  'readsFail',
  'replicaDamaged',
] as const;

export type StrikeKind = (typeof strikeKinds)[number];

/** Starts the nemesis, which then acts as virtual time passes. */
export function unleash(victims: Victims, options: NemesisOptions): void {
  const { world } = victims;
  const { random, untilMs, pace = restlessPace } = options;
  const rates = { ...worstRates, ...options.rates };
  const phase = (): void => {
    if (world.now >= untilMs) return;
    world.setFaults(someOf(rates, random.fork(`phase-${world.now.toFixed(0)}`)));
    world.after(random.within(pace.phaseMs), phase);
  };
  const next = (): void => {
    if (world.now >= untilMs) return;
    befall(victims, { ...options, pace });
    world.after(random.within(pace.lullMs), next);
  };
  phase();
  next();
}

/** Rates for one phase: none in a calm phase, otherwise random rates for about a third of the faults. */
function someOf(rates: FaultRates, random: SeededRandom): Partial<FaultRates> {
  if (random.next() < CALM_SHARE) return {};
  const chosen = Object.entries(rates).filter(() => random.next() < 0.33);
  return Object.fromEntries(chosen.map(([fault, rate]) => [fault, (rate as number) * random.next()]));
}

function befall(victims: Victims, options: NemesisOptions & { readonly pace: Pace }): void {
  const { random, hosts, pace, onStrike, kinds: wanted = strikeKinds } = options;
  const leader = victims.leaderHost();
  const anyone = hosts[random.below(hosts.length)] ?? '';
  const hostId = leader !== null && random.next() < LEADER_SHARE ? leader : anyone;
  const later = (run: () => void): void => victims.world.after(random.within(pace.lastsMs), run);
  const kinds = victims.leave === undefined ? wanted.filter((each) => each !== 'leave') : wanted;
  const kind = kinds[random.below(kinds.length)] ?? 'kill';
  onStrike?.(kind, hostId);
  strike(kind, { victims, hostId, random, later });
}

interface Blow {
  readonly victims: Victims;
  readonly hostId: string;
  readonly random: SeededRandom;
  /** Schedules the end of the fault. */
  readonly later: (run: () => void) => void;
}

function strike(kind: StrikeKind, { victims, hostId, random, later }: Blow): void {
  const { world } = victims;
  const host = world.host(hostId);
  const ledger = world.ledger(victims.name);
  switch (kind) {
    case 'kill':
      victims.kill(hostId);
      later(() => {
        if (!host.isAlive) victims.revive(hostId);
      });
      break;
    case 'pause':
      host.pause();
      later(() => host.resume());
      break;
    case 'cut':
      host.cut();
      later(() => host.heal());
      break;
    case 'cutIn':
      host.cut({ in: true });
      later(() => host.heal());
      break;
    case 'cutOut':
      host.cut({ out: true });
      later(() => host.heal());
      break;
    case 'leave':
      victims.leave?.(hostId);
      later(() => {
        if (!victims.isRunning(hostId)) victims.revive(hostId);
      });
      break;
    case 'skew':
      host.skewWall(random.within(SKEW_MS));
      break;
    case 'brokerRestart':
      world.broker.restart(random.within(RESTART_MS));
      break;
    case 'lameDuck':
      world.broker.lameDuck(random.within(LAME_DUCK_MS));
      break;
    case 'holdAppend':
      ledger.holdNextAppend(hostId);
      break;
    case 'swallowAck':
      ledger.swallowNextAck(hostId);
      break;
    case 'releaseHeld':
      ledger.releaseHeld();
      break;
    case 'diskFull':
      ledger.fillDisk();
      later(() => ledger.freeDisk());
      break;
    case 'readsFail':
      ledger.failReads();
      later(() => ledger.recoverReads());
      break;
    case 'replicaDamaged':
      ledger.damageReplica(DAMAGED_SHARE);
      later(() => ledger.leaveDamagedReplica());
      break;
  }
}
