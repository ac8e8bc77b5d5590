/** Measures the latency of a single task, from submit until the client has its outcome. */
import { checked, type Contestant } from '../contestants/contestant.ts';
import { inTurns, quantile } from './figures.ts';
import { findingOf, type Finding, type Target } from './finding.ts';
import { withReasons } from './reasons.ts';
import type { Sides } from './throughput.ts';

export interface LatencyOptions {
  readonly rounds: number;
  readonly tasksInTurn: number;
}

const SHARES = { median: 0.5, '99th percentile': 0.99 };

/** Compares with the rival whose name has this prefix. */
export async function latencyOf(
  { ours, rivals, release, limit }: Sides,
  beside: string,
  { rounds, tasksInTurn }: LatencyOptions,
): Promise<readonly Finding[]> {
  const rival = rivals.find(({ name }) => name.startsWith(beside));
  const turnOf = (side: Contestant) => async (): Promise<readonly number[]> => {
    const times: number[] = [];
    await checked(side, { payloadBytes: 0 }, async () => {
      for (let i = 0; i < tasksInTurn; i += 1) {
        const startedAt = performance.now();
        await (side.workOne?.(null) ?? side.work([null]));
        times.push(performance.now() - startedAt);
      }
      return times.length;
    });
    return times;
  };
  await limit?.carry(await ours.traffic(async () => (await turnOf(ours)()).length));
  const sides = [ours, release, rival ?? null, limit].filter((side) => side !== null);
  const times = await inTurns(rounds, new Map(sides.map((side) => [side.name, turnOf(side)])));
  const findings = Object.entries(SHARES).flatMap(([name, share]) => {
    const of = (side: Contestant): readonly number[] =>
      (times.get(side.name) ?? []).map((turn) => quantile(turn, share));
    const measured = {
      measure: `one task alone, submit to outcome, ${name}`,
      unit: 'ms',
      ours: of(ours),
      limit: limit === null ? undefined : of(limit),
    };
    const rowBeside = (side: Contestant, target?: Target): Finding =>
      findingOf({ ...measured, rival: { name: side.name, values: of(side) }, target });
    const rows = [
      ...(rival === undefined ? [] : [rowBeside(rival, { of: 'ratio', is: 'at most', value: 1 })]),
      ...(release === null ? [] : [rowBeside(release)]),
    ];
    return rows.length === 0 ? [findingOf(measured)] : rows;
  });
  return withReasons(findings, ours, async () => (await turnOf(ours)()).length);
}
