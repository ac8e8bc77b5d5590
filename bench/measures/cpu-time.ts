/** The CPU time of an operation. Other load on the machine disturbs it far less than it disturbs a rate. */
import { sumOf } from '../../src/lib/sum.ts';
import type { Conclave } from '../contestants/conclave.ts';
import type { DurableConclave } from '../contestants/durable-conclave.ts';
import { callEach } from '../contestants/durable.ts';
import { COST_BESIDE_RELEASE } from '../contestants/release.ts';
import type { DurableSides } from './durable-turns.ts';
import { inTurns } from './figures.ts';
import { findingOf, type Finding } from './finding.ts';
import { withReasons } from './reasons.ts';
import type { Pace } from './throughput.ts';

/** A fleet, and one short turn of its work, which returns its number of operations. */
export interface Work {
  readonly side: Pick<Conclave, 'costs'>;
  readonly turn: () => Promise<number>;
}

/** Microseconds for each operation. */
interface CpuTime {
  readonly leader: number;
  /** The leader, the other agents, this process as the client, and nats-server. */
  readonly all: number;
}

/** About how long a turn takes on two cores. */
const SHORT_TURN_MS = 250;

/** Returns one value for each round, for each of the works in their order. */
export async function cpuTimesOf(works: readonly Work[], { rounds, turnMs }: Pace): Promise<CpuTime[][]> {
  // Short turns meet the same drift of the machine. A round adds up several, so that it includes rare work such as snapshots.
  const perRound = Math.ceil(turnMs / SHORT_TURN_MS);
  const turns = await inTurns(
    rounds * perRound,
    new Map(works.map((work, i) => [String(i), () => costOf(work)])),
  );
  return Array.from(turns.values(), (costs) =>
    Array.from({ length: rounds }, (_, round) => {
      const own = costs.slice(round * perRound, (round + 1) * perRound);
      const each = (part: keyof CpuTime): number =>
        (1_000 * sumOf(own, (cost) => cost[part])) / sumOf(own, ({ operations }) => operations);
      return { leader: each('leader'), all: each('all') };
    }),
  );
}

/** Compares the CPU time of all processes with that of the previous release. */
export async function cpuBesideReleases(
  { ours, releases }: DurableSides,
  pace: Pace,
  measure: string,
  callOf: (side: DurableConclave) => (instance: number) => Promise<void>,
): Promise<readonly Finding[]> {
  const workOf = (side: DurableConclave): Work => ({
    side,
    turn: () => callEach(callOf(side)),
  });
  const times = await cpuTimesOf([ours, ...releases].map(workOf), pace);
  const [own = [], ...others] = times.map((rounds) => rounds.map(({ all }) => all));
  const measured = { measure, unit: 'µs', ours: own };
  const findings = releases.map(({ name }, i) =>
    findingOf({ ...measured, rival: { name, values: others[i] ?? [] }, target: COST_BESIDE_RELEASE }),
  );
  return findings.length === 0 ? [findingOf(measured)] : withReasons(findings, ours, workOf(ours).turn);
}

/** In milliseconds, for the whole turn. */
async function costOf({ side, turn }: Work): Promise<CpuTime & { readonly operations: number }> {
  const before = await side.costs();
  const operations = await turn();
  const after = await side.costs();
  const all = sumOf(
    ['leader', 'agents', 'client', 'server'] as const,
    (part) => (after[part] ?? 0) - (before[part] ?? 0),
  );
  return { leader: after.leader - before.leader, all, operations };
}
