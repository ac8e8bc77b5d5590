/** What groups and limits cost: the throughput of a real fleet, and placement in memory. */
import type { Conclave } from '../contestants/conclave.ts';
import { rateOf, tasksOf, type Load } from '../contestants/contestant.ts';
import { placingFleet } from './assignment.ts';
import { inTurns, ratiosOf } from './figures.ts';
import { findingOf, type Finding } from './finding.ts';
import { withReasons } from './reasons.ts';
import type { Pace } from './throughput.ts';

/** The groups of the `grouped` fleet. */
export const GROUPS = 10_000;
const load: Load = { batch: 100, payloadBytes: 0 };

export async function groupedThroughputOf(
  { plain, grouped }: { readonly plain: Conclave; readonly grouped: Conclave },
  { rounds, turnMs, warmMs }: Pace & { readonly warmMs: number },
): Promise<readonly Finding[]> {
  for (const fleet of [plain, grouped]) await tasksOf(fleet, load, warmMs);
  const rates = await inTurns(
    rounds,
    new Map([
      ['plain', () => rateOf(plain, load, turnMs)],
      ['grouped', () => rateOf(grouped, load, turnMs)],
    ]),
  );
  const finding = findingOf({
    measure: `batches of 100, in ${GROUPS} groups under a running limit`,
    unit: 'tasks/s',
    ours: rates.get('grouped') ?? [],
    rival: { name: 'Conclave with plain tasks', values: rates.get('plain') ?? [] },
    target: { of: 'ratio', is: 'at least', value: 0.8 },
  });
  return withReasons([finding], grouped, () => tasksOf(grouped, load, turnMs));
}

const FEW_GROUPS = 10;

/** Both fleets have the same backlog, so only the number of groups differs. A turn serves each of the many groups once. */
export async function placementCostOf(
  groups: number,
  { rounds }: Pick<Pace, 'rounds'>,
): Promise<readonly Finding[]> {
  const turnOf = (size: number): (() => Promise<number>) => {
    const place = placingFleet({ groups: size, backlog: 2 * groups });
    return () => Promise.resolve(place(groups));
  };
  const costs = await inTurns(
    rounds,
    new Map([
      ['few', turnOf(FEW_GROUPS)],
      ['many', turnOf(groups)],
    ]),
  );
  const [few, many] = [costs.get('few') ?? [], costs.get('many') ?? []];
  return [
    findingOf({
      measure: `placing a task among ${groups} groups, compared with ${FEW_GROUPS} groups`,
      unit: 'µs',
      ours: many,
      ratios: ratiosOf(many, few),
      target: { of: 'ratio', is: 'at most', value: 2 },
    }),
  ];
}
