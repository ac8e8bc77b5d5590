/** Measures tasks per second, from submit to recorded completion. */
import type { Bare } from '../contestants/bare.ts';
import type { Conclave } from '../contestants/conclave.ts';
import { rateOf, tasksOf, type Contestant, type Load } from '../contestants/contestant.ts';
import { BESIDE_RELEASE } from '../contestants/release.ts';
import { inTurns, quantile } from './figures.ts';
import { findingOf, type Finding, type Target } from './finding.ts';
import { withReasons } from './reasons.ts';

/** The contestants, which are measured in turns. */
export interface Sides {
  readonly ours: Conclave;
  readonly rivals: readonly Contestant[];
  /** The previous release of Conclave. It gets a row of its own, and does not count among the rivals. */
  readonly release: Contestant | null;
  readonly limit: Bare | null;
}

export interface Pace {
  readonly rounds: number;
  /** The duration of one turn. */
  readonly turnMs: number;
}

export interface Throughput {
  readonly measure: string;
  readonly load: Load;
  /** One row for each: compared with the best rival, or with the rival whose name has this prefix. */
  readonly beside: readonly { readonly rival: string | null; readonly target?: Target }[];
}

/** The observer of the traffic gets each value up to six times, and nats-server drops a subscriber that is 64 MiB behind. */
const OBSERVED_BYTES_MAX = 8_000_000;

export async function throughputOf(
  { ours, rivals, release, limit }: Sides,
  { rounds, turnMs }: Pace,
  { measure, load, beside }: Throughput,
): Promise<readonly Finding[]> {
  const turn = (): Promise<number> => tasksOf(ours, load, turnMs);
  const observed = OBSERVED_BYTES_MAX / (load.payloadBytes + (load.resultBytes ?? 0));
  await limit?.carry(await ours.traffic(() => tasksOf(ours, load, turnMs, observed)));
  const sides = [ours, release, ...rivals, limit].filter((side) => side !== null);
  const rates = await inTurns(
    rounds,
    new Map(sides.map((side) => [side.name, () => rateOf(side, load, turnMs)])),
  );
  const of = ({ name }: Contestant): readonly number[] => rates.get(name) ?? [];
  const ranked = rivals
    .map((rival) => ({ name: rival.name, values: of(rival) }))
    .sort((a, b) => quantile(b.values, 0.5) - quantile(a.values, 0.5));
  const measured = {
    measure,
    unit: 'tasks/s',
    ours: of(ours),
    limit: limit === null ? undefined : of(limit),
  };
  // The best rival may also be a named one; the later row's target then applies.
  const targets = new Map<(typeof ranked)[number], Target | undefined>();
  for (const { rival: name, target } of beside) {
    const rival = name === null ? ranked[0] : ranked.find((each) => each.name.startsWith(name));
    if (rival !== undefined) targets.set(rival, target ?? targets.get(rival));
  }
  const findings = [...targets].map(([rival, target]) => findingOf({ ...measured, rival, target }));
  if (release !== null) {
    const rival = { name: release.name, values: of(release) };
    findings.push(findingOf({ ...measured, rival, target: BESIDE_RELEASE }));
  }
  if (findings.length === 0) findings.push(findingOf(measured));
  return withReasons(findings, ours, turn);
}
