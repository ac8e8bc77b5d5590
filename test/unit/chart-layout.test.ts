/** The drawings of the statecharts that the console is built with: every state and arrow has a place of its own. */
import { beforeAll, describe, expect, it } from 'vitest';
import { layOutCharts } from '../../infra/console/chart-layout.ts';
import { charts } from '../../src/cli/charts/charts.ts';
import type { MachineKind, DrawnChart, DrawnState } from '../../src/console/views/machines/drawn.ts';

const names = Object.keys(charts) as MachineKind[];
let drawn: Readonly<Record<MachineKind, DrawnChart>>;
beforeAll(async () => {
  drawn = await layOutCharts();
});

function overlap(a: DrawnState, b: DrawnState): boolean {
  return a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
}

describe.each(names)('the chart %s', (name) => {
  it('has its states beside each other, and the inner ones inside', () => {
    const { states, width, height } = drawn[name];
    for (const a of states) {
      expect(a.x + a.width <= width && a.y + a.height <= height, a.id).toBe(true);
      for (const b of states) {
        if (a === b || a.id.startsWith(`${b.id}.`)) continue;
        const isInside = b.id.startsWith(`${a.id}.`);
        expect(overlap(a, b), `${a.id} and ${b.id}`).toBe(isInside);
      }
    }
  });

  it('has arrows between states that are there', () => {
    const { states, edges } = drawn[name];
    const ids = new Set(states.map(({ id }) => id));
    for (const { from, to, path } of edges) {
      expect([from, to].filter((id) => !ids.has(id))).toEqual([]);
      expect(path).toMatch(/^M[\d. ]+L/);
    }
  });
});

it('a task begins at a dot, and an arrow says in words what leads along it', () => {
  const { states, edges } = drawn.task;
  expect(states.find(({ id }) => id === 'unborn')?.kind).toBe('start');
  const labels = edges.map(({ from, to, label }) => `${from} → ${to}: ${label}`);
  expect(labels).toContain('active → waiting.pending: attempt lost, attempt returned');
  expect(labels).toContain('unborn → waiting.scheduled: is later');
});
