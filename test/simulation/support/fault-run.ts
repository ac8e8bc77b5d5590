/** Runs one seed: a random fleet works under injected faults, and then all work must end in a healed world. */
import { breakAgents } from '../../../src/simulation/broken-agents.ts';
import { FORMAT_FLOOR, FORMAT_LATEST } from '../../../src/domain/base/format-table.ts';
import { hookHandlers, keepFailing } from './hook-workload.ts';
import { charts } from '../../../actors/table.ts';
import { isEnded } from '../../../src/domain/base/state.ts';
import {
  SimulatedFleet,
  SimulatedWorld,
  unleash,
  type SeededRandom,
  type StrikeKind,
  type TraceSink,
} from '../../../src/simulation/index.ts';
import { runProfileOf, type RunKind } from './run-profiles.ts';
import { instanceHandlers, keepMessaging } from './instance-workload.ts';
import { logsTo, type Logged } from './trace-lines.ts';
import { keepScheduling } from './schedule-workload.ts';
import { InvariantChecker, type EntrySink } from './invariant-checker.ts';
import { Workflows } from './workflow-workload.ts';
import { handlerOn, keepAsking, type Workload } from './workload.ts';
import { eager, eagerlyCold, isEagerSeed } from '../../archive/support/eager.ts';
import { orderHandlers } from '../../archive/support/repeated-orders.ts';
import { keepOrdering } from './order-workload.ts';
import { wastedSlots } from './wasted-slot-check.ts';
import { DaemonWorkload } from './daemon-workload.ts';
import { defaultsHandlers, keepSubmittingByName } from './defaults-workload.ts';

export interface RunOptions {
  readonly seed: number;
  /** Default: the duration in the seed's profile. */
  readonly faultsMs?: number;
  /** Everything that happens in the world, a line each. */
  readonly trace?: TraceSink;
  /** What each process logs. */
  readonly log?: (logged: Logged, atMs: number) => void;
  readonly onStrike?: (kind: StrikeKind, hostId: string, atMs: number) => void;
  readonly onEntry?: EntrySink;
  /** Keeps the stack frames of errors, for debugging. */
  readonly hasStacks?: boolean;
}

export interface Verdict {
  readonly seed: number;
  readonly profile: RunKind;
  readonly problems: readonly string[];
  readonly virtualMs: number;
  readonly steps: number;
  readonly strikes: number;
  readonly entries: number;
  /** Records that came back from the archive. */
  readonly recalls: number;
  /** Hash of every line of the trace. */
  readonly hash: string;
  readonly summary: string;
}

/**
 * After the faults are healed, all work must end within this time. A lone agent whose tasks repeatedly crash it
 * needs more than three minutes for a full queue.
 */
const CONVERGES_WITHIN_MS = 300_000;
const POLL_MS = 250;
/** Faults that began before the end of the fault period may last this much longer. */
const LATE_FAULTS_MS = 10_000;
/** Runs and keys outlast the whole seed, so that every repeat must find them. The short grace lets compaction purge old blocks. */
const eagerSettings = {
  ...eager,
  ...eagerlyCold,
  endedRunsMax: 100_000,
  endedRunsMs: 3_600_000,
  idempotencyWindowMs: 3_600_000,
  valueGraceMs: 10_000,
};

/** Errors have no stack frames meanwhile: stored stacks would make the trace depend on the checkout's path and on line numbers. */
export async function runSeed(options: RunOptions): Promise<Verdict> {
  const { stackTraceLimit } = Error;
  if (options.hasStacks !== true) Error.stackTraceLimit = 0;
  try {
    return await run(options);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

async function run(options: RunOptions): Promise<Verdict> {
  const { seed } = options;
  const world = new SimulatedWorld({
    seed,
    ledgerReplicas: replicasOf(seed),
    ...(options.trace === undefined ? {} : { trace: options.trace }),
  });
  const random = world.random('ordeal');
  const profile = runProfileOf(seed, random);
  const { faultsMs = profile.faultsMs } = options;
  const { log } = options;
  const firstFormat = firstFormatOf(seed);
  const isUpgraded = firstFormat < FORMAT_LATEST;
  const isEager = isEagerSeed(seed);
  const fleet = new SimulatedFleet(world, {
    log: logsTo((logged) => {
      log?.(logged, world.now);
      // The fleet recovers from these, so nothing else would show them.
      if (logged.message.includes('broke an invariant'))
        checker.note(`${logged.message}: ${String(logged.fields.err)}`);
    }),
    settings: {
      // Most faults are shorter than the default silence, and would cause no false death.
      ...(seed % 13 < 10 && { deadAfterIntervals: 5 }),
      ...profile.settings,
      ...(isEager && eagerSettings),
      ...(leadsNear(seed) && { leadNearLedger: true, preemptTenureMs: 2_000 }),
      ...(isUpgraded ? { formatMax: firstFormat, formatDelayMs: 1_000 } : {}),
    },
  });
  // All nodes share this object, so they start to announce the latest format in the middle of the faults.
  if (isUpgraded)
    world.after(faultsMs / 2, () => Object.assign(fleet.settings, { formatMax: FORMAT_LATEST }));
  let recalls = 0;
  const checker = new InvariantChecker(fleet, charts, (sequence, entry, atMs) => {
    recalls += entry.events.filter(({ type }) => type === 'archive.recalled').length;
    options.onEntry?.(sequence, entry, atMs);
  });
  const work = {
    fleet,
    checker,
    random,
    untilMs: faultsMs,
    askMs: profile.askMs,
    hasLimits: hasLimits(seed),
    broken: new Set<string>(),
  };
  const workflows = new Workflows(work);
  const daemons = new DaemonWorkload(work);
  const hosts = Array.from({ length: profile.agents }, (_, i) => `agent-${i + 1}`);
  for (const [i, id] of hosts.entries()) {
    if (leadsNear(seed)) world.host(id).serverName = `server-${i % SERVERS}`;
    const priority = random.below(3);
    const slots = 1 + random.below(4);
    fleet.join(id, {
      // An agent with settings of its own would miss the change of `formatMax`.
      ...(leadsNear(seed) && !isUpgraded && seed % 2 === 1 && i === 1 && { settings: { leadNearLedger: 0 } }),
      priority,
      slots: (seed + i) % 3 === 0 ? undefined : slots,
      electable: i < 3 || random.next() < 0.6,
      maxSilenceMs: seed % 11 >= 8 && i % 2 === 1 ? 20_000 : undefined,
      handlers: {
        work: handlerOn(id, id, work),
        flow: workflows.handlerOn(id),
        ...instanceHandlers,
        ...(hasDaemons(seed) && { daemon: daemons.handlerOn(id) }),
        ...(isEager && orderHandlers),
        ...(hasHooks(seed) && hookHandlers(work)),
        ...(hasDefaults(seed) && defaultsHandlers(work)),
      },
      vote: () => (['approve', 'approve', 'reject', 'abstain'] as const)[random.below(4)] ?? 'abstain',
    });
  }
  const clients = Array.from({ length: profile.clients }, (_, i) => `client-${i + 1}`);
  const workloads = clients.map((id) => keepAsking(fleet.client(id, 120_000), id, work));
  if (hasSchedules(seed)) workloads.push(keepScheduling(fleet.client('scheduler', 120_000), work));
  if (hasWorkflows(seed)) workloads.push(workflows.keepStarting(fleet.client('workflows', 120_000)));
  if (hasInstances(seed)) workloads.push(keepMessaging(fleet.client('instances', 120_000), work));
  if (hasHooks(seed)) workloads.push(keepFailing(fleet.client('hooks', 120_000), work));
  if (hasDefaults(seed)) workloads.push(keepSubmittingByName(fleet.client('defaults', 120_000), work));
  if (hasDaemons(seed)) workloads.push(daemons.start(fleet.client('daemons', 120_000), hosts.length));
  if (isEager) workloads.push(keepOrdering(fleet.client('orders', 120_000), work));
  let strikes = 0;
  const onStrike = (kind: StrikeKind, hostId: string): void => {
    strikes += 1;
    options.onStrike?.(kind, hostId, world.now);
  };
  unleash(fleet, { ...profile, random: random.fork('nemesis'), untilMs: faultsMs, hosts, onStrike });
  if (leadsNear(seed)) keepMovingLedger(fleet, random.fork('servers'), faultsMs);
  if (hasBrokenAgents(seed))
    breakAgents(world, work.broken, { random: random.fork('broken'), untilMs: faultsMs, hosts });

  const look = async (): Promise<void> => {
    await world.advance(POLL_MS);
    checker.inspect();
    for (const problem of wastedSlots(fleet)) checker.note(problem);
  };
  try {
    while (world.now < faultsMs + LATE_FAULTS_MS && checker.problems.length === 0) await look();
    // The world is healed for good.
    world.heal();
    for (const host of hosts) if (!fleet.nodes.has(host)) fleet.revive(host);
    const healedAt = world.now;
    while (checker.problems.length === 0 && missing(fleet, checker, workloads) !== null) {
      await look();
      if (world.now - healedAt > CONVERGES_WITHIN_MS) {
        checker.note(`did not converge in time: ${missing(fleet, checker, workloads) ?? ''}`);
      }
    }
    if (checker.problems.length === 0) checker.conclude();
  } catch (error) {
    checker.note(error instanceof Error ? (error.stack ?? error.message) : String(error));
  }
  const { term, counts, sequence } = checker.state;
  return {
    seed,
    profile: profile.name,
    problems: checker.problems,
    virtualMs: world.now,
    steps: world.steps,
    strikes,
    entries: sequence,
    recalls,
    hash: world.trace.hash,
    summary: `${profile.name}: ${hosts.length} agents, ${sequence} entries, ${term} terms, ${counts.deaths} deaths, ${strikes} strikes, ${JSON.stringify(counts.outcomes)}`,
  };
}

/** A fifth of the fleets start in the previous format, and are raised with work in flight. */
const firstFormatOf = (seed: number): number => (seed % 5 === 4 ? FORMAT_FLOOR : FORMAT_LATEST);

/** Two fifths of the fleets have groups and limits. */
const hasLimits = (seed: number): boolean => seed % 5 === 1 || seed % 5 === 4;

/** In four of thirteen fleets, the handlers of one agent at a time throw. */
const hasBrokenAgents = (seed: number): boolean => seed % 13 >= 9;

/** Half of the fleets have schedules. */
const hasSchedules = (seed: number): boolean => seed % 4 >= 2;

/** Six in seven of the fleets have workflows. The others have only plain tasks. */
const hasWorkflows = (seed: number): boolean => seed % 7 !== 0;

/** A third of the fleets have instances of statecharts that send each other messages. */
const hasInstances = (seed: number): boolean => seed % 3 === 1;

/** A fifth of the fleets have failure hooks. */
const hasHooks = (seed: number): boolean => seed % 5 === 3;

/** Another fifth have types with defaults. */
const hasDefaults = (seed: number): boolean => seed % 5 === 1;

/** About a third of the fleets have daemons. */
const hasDaemons = (seed: number): boolean => (seed % 17) % 3 === 0;

/** In five of nineteen fleets, the leader follows the stream's leader. Some of these have an agent without that setting. */
const leadsNear = (seed: number): boolean => seed % 19 >= 14;
const SERVERS = 3;

/** Gives the ledger's stream another leader every few seconds, and sometimes none. */
function keepMovingLedger(fleet: SimulatedFleet, random: SeededRandom, untilMs: number): void {
  const { world } = fleet;
  const isOver = world.now >= untilMs;
  const isElecting = !isOver && random.next() < 0.2;
  world.ledger(fleet.name).leadingServer = isElecting ? null : `server-${random.below(SERVERS)}`;
  if (!isOver)
    world.after(random.within({ min: 500, max: 20_000 }), () => keepMovingLedger(fleet, random, untilMs));
}

/** Two thirds of the worlds have three ledger replicas, and therefore longer timeouts. */
const replicasOf = (seed: number): number => (seed % 3 === 0 ? 1 : 3);

/** What keeps the fleet from converging, or null. */
function missing(
  fleet: SimulatedFleet,
  checker: InvariantChecker,
  workloads: readonly Workload[],
): string | null {
  const { tasks, coldTasks, proposals } = checker.state;
  if (fleet.leaders().length !== 1) return `${fleet.leaders().length} leaders`;
  const open = [...tasks.values()].filter((task) => !isEnded(task));
  if (open.length > 0)
    return `${open.length} tasks, the first ${open[0]?.spec.id ?? ''} is ${open[0]?.status ?? ''}`;
  if (coldTasks > 0) return `${coldTasks} cold tasks`;
  const undecided = [...proposals.values()].filter(({ status }) => status === 'open');
  if (undecided.length > 0) return `${undecided.length} open proposals`;
  const asked = workloads.reduce((sum, { pending }) => sum + pending, 0);
  return asked > 0 ? `${asked} calls without an answer` : null;
}
