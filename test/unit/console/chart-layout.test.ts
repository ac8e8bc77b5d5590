/** The console's drawings of statecharts: every state and label has a place of its own, and every transition an arrow. */
import elk from 'elkjs/lib/elk.bundled.js';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createMachine, type AnyStateNodeConfig } from 'xstate';
import { charts, ownChartOf } from '../../../src/cli/charts/own-chart.ts';
import { diagramOf, isInside, type Diagram } from '../../../src/console/views/machines/diagram.ts';
import { layOut, type Point, type Rectangle } from '../../../src/console/views/machines/layout.ts';
import { chartOf, statesIn } from '../../../src/lib/chart-graph.ts';
import { sample } from '../../support/sample.ts';
import { oddMachine, orderMachine } from '../../support/sample-machines.ts';

const engine = new elk.default();

function overlap(a: Rectangle, b: Rectangle): boolean {
  return (
    a.x + 1 < b.x + b.width && b.x + 1 < a.x + a.width && a.y + 1 < b.y + b.height && b.y + 1 < a.y + a.height
  );
}

function contains({ x, y, width, height }: Rectangle, point: Point, margin = 1): boolean {
  return (
    point.x >= x - margin &&
    point.x <= x + width + margin &&
    point.y >= y - margin &&
    point.y <= y + height + margin
  );
}

async function faultsOf(diagram: Diagram): Promise<string[]> {
  const { boxes, lines, ...size } = await layOut(diagram, {
    engine: (graph) => engine.layout(graph),
    measure: (text) => 6.5 * text.length,
    space: { width: 880, height: 620 },
  });
  const faults: string[] = [];
  const places = new Map<string, Rectangle>([
    ['', { x: 0, y: 0, ...size }],
    ...boxes.map((box) => [box.node.id, box] as const),
  ]);
  if (places.size !== diagram.nodes.size || lines.length !== diagram.arrows.length)
    faults.push('something is not drawn');
  for (const a of boxes) {
    const { id } = a.node;
    const parent = places.get(diagram.parents.get(id) ?? '')!;
    if (!contains(parent, a) || !contains(parent, { x: a.x + a.width, y: a.y + a.height }))
      faults.push(`${id} is outside its parent`);
    for (const b of boxes)
      if (!isInside(diagram, id, b.node.id) && !isInside(diagram, b.node.id, id) && overlap(a, b))
        faults.push(`${id} overlaps ${b.node.id}`);
  }
  const leaves = boxes.filter(({ node }) => node.children.length === 0);
  for (const { arrow, points, label } of lines) {
    const name = `${arrow.from} → ${arrow.to}`;
    const isOnBorder = (id: string, point: Point | undefined): boolean =>
      point !== undefined && contains(places.get(id)!, point) && !contains(places.get(id)!, point, -1);
    if (!isOnBorder(arrow.from, points[0]) || !isOnBorder(arrow.to, points.at(-1)))
      faults.push(`${name} is detached`);
    const others = [...leaves, ...lines.map((line) => line.label).filter((each) => each !== label)];
    if (label.width > 0 && others.some((each) => overlap(each, label)))
      faults.push(`the label of ${name} is covered`);
  }
  return faults;
}

test.each(['agent', 'task'] as const)('the chart %s is drawn without overlaps', async (name) => {
  const chart = ownChartOf(charts[name]);
  expect(await faultsOf(diagramOf({ chart, regions: chart.regions, isCounted: true }))).toEqual([]);
});

test.each([orderMachine, oddMachine])(
  'the machine $id is drawn without overlaps, with every transition',
  async (machine) => {
    const chart = chartOf(machine);
    const diagram = diagramOf({ chart, isCounted: true });
    expect(await faultsOf(diagram)).toEqual([]);
    const edges = [chart, ...statesIn(chart)].flatMap((state) => state.edges ?? []);
    expect(diagram.arrows.flatMap(({ transitions }) => transitions)).toHaveLength(edges.length);
  },
);

/** Each state has an earlier one as its parent, and transitions to any states. */
const machines = fc
  .array(
    fc.record({ parent: fc.nat(), isParallel: fc.boolean(), targets: fc.array(fc.nat(), { maxLength: 2 }) }),
    {
      minLength: 2,
      maxLength: 10,
    },
  )
  .map((states) => {
    const configOf = (index: number): AnyStateNodeConfig => {
      const { isParallel, targets } = states[index]!;
      const children = [...states.keys()].filter((each) => each > 0 && states[each]!.parent % each === index);
      return {
        id: `s${index}`,
        on: Object.fromEntries(
          targets.map((target, number) => [`event${number}`, `#s${target % states.length}`]),
        ),
        states: Object.fromEntries(children.map((child) => [`s${child}`, configOf(child)])),
        ...(children.length === 0 ? {} : isParallel ? { type: 'parallel' } : { initial: `s${children[0]}` }),
      };
    };
    return createMachine(configOf(0) as never);
  });

test('any nesting with any transitions is drawn without overlaps', async () => {
  const property = fc.property(machines, async (machine) => {
    expect(await faultsOf(diagramOf({ chart: chartOf(machine), isCounted: true }))).toEqual([]);
  });
  await fc.assert(property, { numRuns: sample({ large: 10, small: 5 }) });
});
