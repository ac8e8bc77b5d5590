/**
 * Every transition of every chart is needed: for each, the behaviours that take it run without it, shortest first, until one
 * fails.
 */
import { beforeAll, expect, test } from 'vitest';
import { behaviours } from './behaviours/all.ts';
import { chartEdges, chartsWithout, recordingCharts, type ChartEdge } from './support/edges.ts';

const SEED = 1;
/** Edge → behaviours that take it, shortest first. */
const takers = new Map<ChartEdge, string[]>();

beforeAll(async () => {
  const played: { name: string; transitions: number; taken: Set<ChartEdge> }[] = [];
  for (const [name, behaviour] of Object.entries(behaviours)) {
    const taken = new Set<ChartEdge>();
    let transitions = 0;
    await behaviour(
      recordingCharts((edge) => {
        taken.add(edge);
        transitions += 1;
      }),
      SEED,
    );
    played.push({ name, transitions, taken });
  }
  played.sort((a, b) => a.transitions - b.transitions);
  for (const edge of chartEdges) {
    takers.set(
      edge,
      played.filter(({ taken }) => taken.has(edge)).map(({ name }) => name),
    );
  }
});

test.each(chartEdges)('$name', async (edge) => {
  const names = takers.get(edge) ?? [];
  expect(names, 'behaviours that take this edge').not.toEqual([]);
  const charts = chartsWithout(edge);
  for (const name of names) if (await isLost(() => behaviours[name]?.(charts, SEED))) return;
  expect.fail(`no behaviour is lost without it; it is taken by: ${names.join('; ')}`);
});

async function isLost(play: () => Promise<void> | undefined): Promise<boolean> {
  try {
    await play();
    return false;
  } catch {
    return true;
  }
}
