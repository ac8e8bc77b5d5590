/**
 * The kind of run that a seed selects. `restless` injects a fault every second or two, so that faults overlap. `long` lets the
 * fleet recover between faults, and lets minute-long timers expire. `large` has up to sixty agents. `lone` has one or two, so
 * the last often leaves before the next joins. Settings vary too, so that no invariant depends on the defaults.
 */
import type { Settings } from '../../../src/domain/settings/settings.ts';
import {
  restlessPace,
  strikeKinds,
  type Pace,
  type Range,
  type SeededRandom,
  type StrikeKind,
} from '../../../src/simulation/index.ts';

export const runKinds = ['restless', 'long', 'large', 'lone'] as const;
export type RunKind = (typeof runKinds)[number];

export interface RunProfile {
  readonly name: RunKind;
  readonly agents: number;
  readonly clients: number;
  /** The virtual time during which faults are injected. */
  readonly faultsMs: number;
  readonly pace: Pace;
  /** The kinds of fault to inject. Default: all. */
  readonly kinds?: readonly StrikeKind[];
  /** Between two requests of a client. */
  readonly askMs: Range;
  readonly settings: Partial<Settings>;
}

const longPace: Pace = {
  lullMs: { min: 5_000, max: 60_000 },
  lastsMs: { min: 100, max: 30_000 },
  phaseMs: { min: 10_000, max: 120_000 },
};

/** No clock faults: when no remaining agent knows the fleet's time, it comes from a wall clock, which must be right. */
const comingsAndGoings: readonly StrikeKind[] = [
  ...strikeKinds.filter((kind) => kind !== 'skew'),
  ...Array<StrikeKind>(strikeKinds.length).fill('leave'),
];

/** Of eight consecutive seeds, one is large, one is lone, and two are restless. */
export function runKindOf(seed: number): RunKind {
  return (['large', 'restless', 'restless', 'lone'] as const)[seed % 8] ?? 'long';
}

export function runProfileOf(seed: number, random: SeededRandom): RunProfile {
  const name = runKindOf(seed);
  switch (name) {
    case 'large':
      return {
        name,
        agents: 9 + random.below(52),
        clients: 2,
        faultsMs: 30_000,
        pace: restlessPace,
        askMs: { min: 10, max: 1_500 },
        settings: { ...knobs(seed), heartbeatsPerSecondMax: 20 },
      };
    case 'restless':
      return {
        name,
        agents: 3 + random.below(6),
        clients: 1 + random.below(2),
        faultsMs: 40_000,
        pace: restlessPace,
        askMs: { min: 10, max: 1_500 },
        settings: knobs(seed),
      };
    case 'lone':
      return {
        name,
        agents: 1 + random.below(2),
        clients: 1 + random.below(2),
        faultsMs: 120_000,
        pace: restlessPace,
        kinds: comingsAndGoings,
        askMs: { min: 10, max: 1_500 },
        settings: knobs(seed),
      };
    case 'long':
      return {
        name,
        agents: 3 + random.below(4),
        clients: 1,
        faultsMs: 1_200_000,
        pace: longPace,
        askMs: { min: 200, max: 20_000 },
        settings: { ...knobs(seed), ...slowKnobs(random) },
      };
  }
}

function knobs(seed: number): Partial<Settings> {
  return {
    idempotencyWindowMs: 600_000,
    // Half of the seeds compact the ledger constantly, and half of those as far as allowed.
    ...(seed % 2 === 0
      ? { snapshotEntries: 30, snapshotLookMs: 300, ledgerKeptMs: seed % 4 === 0 ? 0 : 5_000 }
      : {}),
    // In two of three seeds most electable agents sleep, and one in five enables preemption.
    ...(seed % 3 === 0 ? {} : { standbysMax: seed % 3 }),
    ...(seed % 5 === 0 ? { preemptMargin: 0.5, preemptTenureMs: 2_000 } : {}),
    // Heartbeats slow down when there are more than four agents.
    ...(seed % 4 === 1 ? { heartbeatsPerSecondMax: 4 } : {}),
  };
}

/** The long timeouts of a cautious operator, and a retention of minutes. */
function slowKnobs(random: SeededRandom): Partial<Settings> {
  const probeIntervalMs = pick(random, [250, 500, 1_000]);
  return {
    heartbeatIntervalMs: pick(random, [1_000, 2_000, 5_000]),
    probeIntervalMs,
    leaderSilenceMs: 3_000 + 2 * probeIntervalMs,
    snapshotLookMs: 5_000,
    endedTasksMs: 300_000,
    endedTasksMax: 20,
    tasksMax: 1_000,
    forgetMembersMs: 120_000,
  };
}

function pick<T>(random: SeededRandom, of: readonly [T, ...T[]]): T {
  return of[random.below(of.length)] ?? of[0];
}
