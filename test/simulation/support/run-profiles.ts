/**
 * What kind of ordeal a seed stands for. A restless one strikes every second or two, so that faults meet faults; a long
 * one gives the fleet the time to become whole between two strikes, and lets what takes minutes expire; a large one has
 * up to sixty agents; a lone one has one or two, so that often the last one has left when the next one comes. Settings
 * vary too: what holds only by the defaults does not hold.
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

export const courseNames = ['restless', 'long', 'large', 'lone'] as const;
export type CourseName = (typeof courseNames)[number];

export interface Course {
  readonly name: CourseName;
  readonly agents: number;
  readonly clients: number;
  /** Virtual time under the nemesis. */
  readonly troubledMs: number;
  readonly pace: Pace;
  /** What strikes it. Default: everything. */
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

/** Where nobody is left who knows the fleet's time, a wall clock says it: there it has to be right. */
const comingsAndGoings: readonly StrikeKind[] = [
  ...strikeKinds.filter((kind) => kind !== 'skew'),
  ...Array<StrikeKind>(strikeKinds.length).fill('leave'),
];

/** In eight seeds in a row, one fleet is large, one is lone, and two are restless. */
export function courseNameOf(seed: number): CourseName {
  return (['large', 'restless', 'restless', 'lone'] as const)[seed % 8] ?? 'long';
}

export function courseOf(seed: number, random: SeededRandom): Course {
  const name = courseNameOf(seed);
  switch (name) {
    case 'large':
      return {
        name,
        agents: 9 + random.below(52),
        clients: 2,
        troubledMs: 30_000,
        pace: restlessPace,
        askMs: { min: 10, max: 1_500 },
        settings: { ...knobs(seed), heartbeatsPerSecondMax: 20 },
      };
    case 'restless':
      return {
        name,
        agents: 3 + random.below(6),
        clients: 1 + random.below(2),
        troubledMs: 40_000,
        pace: restlessPace,
        askMs: { min: 10, max: 1_500 },
        settings: knobs(seed),
      };
    case 'lone':
      return {
        name,
        agents: 1 + random.below(2),
        clients: 1 + random.below(2),
        troubledMs: 120_000,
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
        troubledMs: 1_200_000,
        pace: longPace,
        askMs: { min: 200, max: 20_000 },
        settings: { ...knobs(seed), ...slowKnobs(random) },
      };
  }
}

function knobs(seed: number): Partial<Settings> {
  return {
    idempotencyWindowMs: 600_000,
    // Every other world shortens its ledger all the time, half of them as far as they may.
    ...(seed % 2 === 0
      ? { snapshotEntries: 30, snapshotLookMs: 300, ledgerKeptMs: seed % 4 === 0 ? 0 : 5_000 }
      : {}),
    // In two worlds of three most of those who may lead sleep, and in one of five a leader gives way.
    ...(seed % 3 === 0 ? {} : { standbysMax: seed % 3 }),
    ...(seed % 5 === 0 ? { preemptMargin: 0.5, preemptTenureMs: 2_000 } : {}),
    // Beats are fewer where there are more than four agents.
    ...(seed % 4 === 1 ? { heartbeatsPerSecondMax: 4 } : {}),
  };
}

/** As operators set them who would rather wait than be woken; and what is kept is kept for minutes. */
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
