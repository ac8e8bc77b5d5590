/** The fleet map without a page: where its bands run, what travels on them, and agents as textures of squares. */
import { describe, expect, it } from 'vitest';
import { middlesOf, scaleOf, weave, type Strand } from '../../../src/console/views/fleet/bands.ts';
import { grouped, sparkOf } from '../../../src/console/views/fleet/spark.ts';
import { grainOf, stairOf, type Kind } from '../../../src/console/views/fleet/stair.ts';
import { Traffic, type Road } from '../../../src/console/views/fleet/traffic.ts';

const flow = (from: number, to: number, perMinute: number): Strand => ({
  key: `${from}-${to}`,
  kind: 'flow',
  from,
  to,
  perMinute,
});

describe('bands of the fleet map', () => {
  const frame = {
    height: 400,
    works: middlesOf([1, 1], 400),
    members: middlesOf([1, 1, 1], 400),
    thinnest: 1,
  };
  const strands = [flow(0, 0, 10), flow(0, 2, 30), flow(1, 1, 20)];

  it('have a width proportional to their task flow', () => {
    const widths = weave(strands, { ...frame, scale: 2 }).map(({ width }) => width);
    expect(widths).toEqual([20, 60, 40]);
  });

  it('lie side by side at the leader and in a row, without overlapping', () => {
    const bands = weave(strands, { ...frame, scale: 2 });
    const [first, second, third] = bands.map(({ gate, width }) => [gate - width / 2, gate + width / 2]);
    expect(second?.[0]).toBeGreaterThan(first?.[1] ?? NaN);
    expect(third?.[0]).toBeGreaterThan(second?.[1] ?? NaN);
    expect((bands[1]?.start ?? 0) - (bands[0]?.start ?? 0)).toBeGreaterThanOrEqual(40);
  });

  it('fit at any throughput', () => {
    const busy = strands.map((strand) => ({ ...strand, perMinute: strand.perMinute * 1_000 }));
    const scale = scaleOf([busy], frame, null);
    const total = weave(busy, { ...frame, scale }).reduce((all, { width }) => all + width, 0);
    expect(total).toBeGreaterThan(50);
    expect(total).toBeLessThan(400);
  });

  it('keep their scale through small changes', () => {
    const busy = (factor: number): Strand[] => [flow(0, 0, 1_000 * factor)];
    const scale = scaleOf([busy(1)], frame, null);
    expect(scaleOf([busy(1.1)], frame, scale)).toBe(scale);
    expect(scaleOf([busy(3)], frame, scale)).toBeLessThan(scale / 2);
    expect(scaleOf([busy(0.2)], frame, scale)).toBeGreaterThan(2 * scale);
  });
});

describe('tasks that travel on a band', () => {
  const road: Road = { key: 'a', perMinute: 30, lanes: 1, start: 0, end: 2, length: 240 };

  it('match the number of tasks assigned along it', () => {
    const traffic = new Traffic();
    traffic.advance([road], 0);
    const before = new Set(traffic.on('a'));
    let entered = 0;
    for (let frame = 0; frame < 600; frame += 1) {
      traffic.advance([road], 0.1);
      for (const each of traffic.on('a')) {
        if (before.has(each)) continue;
        before.add(each);
        entered += 1;
      }
    }
    expect(entered).toBeGreaterThanOrEqual(29);
    expect(entered).toBeLessThanOrEqual(31);
  });

  it('never overlap, and disappear with their band', () => {
    const traffic = new Traffic();
    for (let frame = 0; frame < 100; frame += 1) traffic.advance([{ ...road, perMinute: 9_000 }], 0.016);
    expect(traffic.on('a').length).toBeLessThan((2 * 240) / 15);
    traffic.advance([], 0.016);
    expect(traffic.on('a')).toEqual([]);
  });
});

describe('agents as a texture', () => {
  const kind = (of: Partial<Kind>): Kind => ({
    name: 'edge',
    kinds: 1,
    agents: 10,
    slots: 20,
    running: 11,
    filled: [8, 3],
    sizes: [10, 10],
    suspect: 0,
    dead: 0,
    ...of,
  });

  it('are columns of slots, the fullest first, the dead at the end', () => {
    const one = kind({ dead: 4 });
    expect(stairOf(one, grainOf([one]))).toEqual({
      columns: 13,
      rows: 2,
      blocks: [
        { of: 'task', x: 0, y: 1, width: 8, height: 1 },
        { of: 'capacity', x: 8, y: 1, width: 2, height: 1 },
        { of: 'task', x: 0, y: 0, width: 3, height: 1 },
        { of: 'capacity', x: 3, y: 0, width: 7, height: 1 },
        { of: 'bad', x: 11, y: 0, width: 2, height: 2 },
      ],
    });
  });

  it('fit in one row, even ten thousand with many slots', () => {
    const many = kind({
      agents: 10_000,
      filled: Array<number>(64).fill(4_000),
      sizes: Array<number>(64).fill(10_000),
    });
    const { columns, rows } = stairOf(many, grainOf([many]));
    expect(columns).toBeLessThanOrEqual(96);
    expect(rows).toBeLessThanOrEqual(5);
  });
});

describe('a time series', () => {
  it('has a gap where there is no data', () => {
    const { line } = sparkOf([1, 2, null, 4], 4);
    expect(line.match(/M/g)).toHaveLength(2);
  });

  it('aggregates several steps into one point', () => {
    expect(grouped([1, 2, 3, 4, 5], { size: 2, by: 'sum' })).toEqual([3, 7, 5]);
    expect(grouped([1, null, null, null], { size: 2, by: 'mean' })).toEqual([1, null]);
  });
});
