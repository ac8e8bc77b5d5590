/**
 * Every transition of every chart is needed: for each, the behaviours that take it run without it until one fails.
 */
import { beforeAll, expect, test } from 'vitest';
import { behaviours } from '../behaviours/all.ts';
import { chartEdges, chartsWithout, recordingCharts, type ChartEdge } from '../support/edges.ts';

const SEED = 1;
/** Edge → behaviours that take it, in the order in which they are tried. */
const takers = new Map<ChartEdge, string[]>();

beforeAll(async () => {
  let taken: ChartEdge[] = [];
  const charts = recordingCharts((edge) => taken.push(edge));
  const played: { name: string; taken: ChartEdge[] }[] = [];
  for (const [name, behaviour] of Object.entries(behaviours)) {
    taken = [];
    await behaviour(charts, SEED);
    played.push({ name, taken });
  }
  // The larger an edge's share of a behaviour's transitions, the shorter that behaviour is, or the more it is about that edge.
  for (const edge of chartEdges) {
    const shares = played
      .map(({ name, taken: all }) => ({
        name,
        share: all.filter((each) => each === edge).length / all.length,
      }))
      .filter(({ share }) => share > 0);
    takers.set(
      edge,
      shares.sort((a, b) => b.share - a.share).map(({ name }) => name),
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
