/** Measures the time from SIGKILL of the leader until its successor is working. */
import type { Election } from '../contestants/election.ts';
import { inTurns, quantile } from './figures.ts';
import { findingOf, type Finding } from './finding.ts';
import { because } from './reasons.ts';

export interface Elections {
  readonly ours: Election;
  readonly rival: Election | null;
  readonly limit: Election;
}

const ROWS = [
  { name: 'median', share: 0.5, target: 300 },
  { name: '99th percentile', share: 0.99, target: 1_000 },
];

export async function failOverOf(
  { ours, rival, limit }: Elections,
  { kills }: { readonly kills: number },
): Promise<readonly Finding[]> {
  const sides = [ours, ...(rival === null ? [] : [rival]), limit];
  const times = await inTurns(kills, new Map(sides.map((side) => [side.name, () => side.killLeader()])));
  return ROWS.map(({ name, share, target }) => {
    const of = (side: Election): readonly number[] => [quantile(times.get(side.name) ?? [], share)];
    const finding = findingOf({
      measure: `leader killed, until the next has assigned a task, ${name} of ${kills}`,
      unit: 'ms',
      ours: of(ours),
      rival: rival === null ? undefined : { name: rival.name, values: of(rival) },
      limit: of(limit),
      target: { of: 'ours', is: 'at most', value: target },
    });
    return because(finding, [ours.explain?.() ?? '']);
  });
}
