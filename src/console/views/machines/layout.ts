/**
 * Positions a diagram's nodes and arrows with ELK's layered algorithm (https://eclipse.dev/elk). A state that no arrow enters or
 * leaves is laid out on its own, in the direction that suits it, and is then a plain box to its parent.
 */
import type { ElkExtendedEdge, ElkNode } from 'elkjs/lib/elk-api.js';
import { isInside, type Arrow, type Diagram, type DiagramNode } from './diagram.ts';
import { bestFit, fitOf, tilings } from './tiling.ts';
import { INSET, LINE, linesOf, sizeOf, type Extent, type LabelLine, type Measure } from './sizes.ts';

export interface Point {
  readonly x: number;
  readonly y: number;
}
export type Rectangle = Point & Extent;

export interface Box extends Rectangle {
  readonly node: DiagramNode;
}

export interface PlacedArrow {
  readonly arrow: Arrow;
  readonly points: readonly Point[];
  readonly label: Rectangle & { readonly lines: readonly LabelLine[] };
}

export interface Layout extends Extent {
  /** Each node before its children. */
  readonly boxes: readonly Box[];
  readonly lines: readonly PlacedArrow[];
}

export interface LayoutTools {
  readonly engine: (graph: ElkNode) => Promise<ElkNode>;
  readonly measure: Measure;
  /** The space in which the diagram is shown. */
  readonly space: Extent;
}

type Job = LayoutTools & { readonly diagram: Diagram };
/** A row of states that fits only at a smaller scale may be wrapped into several. */
const UNWRAPPED_FIT_MIN = 0.7;
/** ELK only estimates the proportions of what it wraps, so several corrections are tried. */
const WRAP_FACTORS = [0.6, 1, 1.4, 2];
type Direction = 'DOWN' | 'RIGHT';

export async function layOut(diagram: Diagram, tools: LayoutTools): Promise<Layout> {
  return bestFit(await contentsOf(diagram.root, { ...tools, diagram }), tools.space);
}

/** Alternative layouts of the children of a node that no arrow enters or leaves. */
async function contentsOf(parent: DiagramNode, job: Job): Promise<Layout[]> {
  const units = unitsIn(parent, job.diagram);
  const arrows = job.diagram.arrows.filter(
    (arrow) => holds(job.diagram, parent, arrow) && !units.some((unit) => holds(job.diagram, unit, arrow)),
  );
  const isTiled = parent.kind === 'parallel' && arrows.length === 0 && parent.children.length > 0;
  if (isTiled) return tiled(parent.children, job);
  const inner = new Map<string, Layout>();
  for (const unit of units) {
    const content = bestFit(await contentsOf(unit, job), job.space);
    inner.set(unit.id, framed(unit, content, job.measure));
  }
  const directions = ['DOWN', 'RIGHT'] as const;
  const plain = await Promise.all(
    directions.map((direction) => layered(parent, { arrows, inner, direction }, job)),
  );
  // ELK cannot wrap a graph whose arrows cross the borders of states.
  const isFlat = parent.children.every(({ id, children }) => children.length === 0 || inner.has(id));
  const isLong = plain.every((each) => fitOf(each, job.space) < UNWRAPPED_FIT_MIN);
  if (!job.diagram.isUsers || !isFlat || !isLong) return plain;
  const wrapped = await Promise.all(
    WRAP_FACTORS.map((wrap) =>
      layered(parent, { arrows, inner, direction: 'RIGHT', wrap }, job).catch(() => []),
    ),
  );
  return [...plain, ...wrapped.flat().filter(isConnected)];
}

/** ELK sometimes loses a part of an arrow that it wraps. */
function isConnected({ boxes, lines }: Layout): boolean {
  const byId = new Map(boxes.map((box) => [box.node.id, box]));
  const touches = (point: Point | undefined, box: Box | undefined): boolean =>
    point !== undefined &&
    box !== undefined &&
    Math.abs(point.x - box.x - box.width / 2) <= box.width / 2 + 2 &&
    Math.abs(point.y - box.y - box.height / 2) <= box.height / 2 + 2;
  return lines.every(
    ({ arrow, points }) =>
      touches(points[0], byId.get(arrow.from)) && touches(points.at(-1), byId.get(arrow.to)),
  );
}

/** Whether both ends of the arrow are descendants of the node. */
function holds(diagram: Diagram, { id }: DiagramNode, { from, to }: Arrow): boolean {
  return [from, to].every((end) => end !== id && isInside(diagram, end, id));
}

/** The outermost descendants with children that no arrow enters or leaves. */
function unitsIn(parent: DiagramNode, diagram: Diagram): DiagramNode[] {
  return parent.children.flatMap((node) => {
    if (node.children.length === 0) return [];
    const isBelow = (id: string): boolean => id !== node.id && isInside(diagram, id, node.id);
    const isCrossed = diagram.arrows.some(({ from, to }) => isBelow(from) !== isBelow(to));
    return isCrossed ? unitsIn(node, diagram) : [node];
  });
}

/** Parallel regions fill their parent like tiles. */
async function tiled(regions: readonly DiagramNode[], job: Job): Promise<Layout[]> {
  const choices = await Promise.all(
    regions.map(async (node) => {
      const contents = node.children.length === 0 ? [nothing] : await contentsOf(node, job);
      return contents.map((content) => ({ node, content, ...frameOf(node, content, job.measure) }));
    }),
  );
  return tilings(choices, job.space).map(({ width, height, cells }) => {
    const parts = cells.map(({ item, ...cell }) =>
      moved(framed(item.node, item.content, job.measure, cell), cell),
    );
    return { width, height, ...joined(parts) };
  });
}

const nothing: Layout = { width: 0, height: 0, boxes: [], lines: [] };

function frameOf(node: DiagramNode, content: Extent, measure: Measure): Extent {
  const heading = sizeOf(node, measure);
  if (node.children.length === 0) return heading;
  return {
    width: Math.max(heading.width, content.width + 2 * INSET),
    height: heading.height + content.height + INSET,
  };
}

/** The node's box, with the content centred below its heading. */
function framed(node: DiagramNode, content: Layout, measure: Measure, size?: Extent): Layout {
  const { width, height } = size ?? frameOf(node, content, measure);
  const top = sizeOf(node, measure).height;
  const { boxes, lines } = moved(content, {
    x: Math.round((width - content.width) / 2),
    y: top,
  });
  return { width, height, boxes: [{ node, x: 0, y: 0, width, height }, ...boxes], lines };
}

function moved(layout: Layout, by: Point): Layout {
  const move = <Part extends Point>(part: Part): Part => ({ ...part, x: part.x + by.x, y: part.y + by.y });
  const lines = layout.lines.map((line) => ({
    ...line,
    points: line.points.map(move),
    label: move(line.label),
  }));
  return { ...layout, boxes: layout.boxes.map(move), lines };
}

function joined(parts: readonly Pick<Layout, 'boxes' | 'lines'>[]): Pick<Layout, 'boxes' | 'lines'> {
  return { boxes: parts.flatMap(({ boxes }) => boxes), lines: parts.flatMap(({ lines }) => lines) };
}

interface Level {
  readonly arrows: readonly Arrow[];
  /** Descendants that are already laid out, by id. */
  readonly inner: ReadonlyMap<string, Layout>;
  readonly direction: Direction;
  /** One of `WRAP_FACTORS`. */
  readonly wrap?: number;
}

/** ELK does not pass these on to nested states, so each gets them. */
const spacing = {
  'elk.layered.cycleBreaking.strategy': 'DEPTH_FIRST',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
  'elk.spacing.nodeNode': '24',
  'elk.spacing.nodeSelfLoop': '16',
  'elk.spacing.edgeNode': '14',
  'elk.spacing.edgeEdge': '10',
  'elk.spacing.edgeLabel': '3',
  'elk.layered.spacing.nodeNodeBetweenLayers': '14',
  'elk.layered.spacing.edgeNodeBetweenLayers': '12',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '8',
};

async function layered(parent: DiagramNode, level: Level, { engine, measure, space }: Job): Promise<Layout> {
  const { arrows, inner, direction, wrap } = level;
  const nodes: DiagramNode[] = [];
  const elkNodeOf = (node: DiagramNode): ElkNode => {
    const id = `n${nodes.push(node) - 1}`;
    const { width, height } = inner.get(node.id) ?? sizeOf(node, measure);
    if (inner.has(node.id) || node.children.length === 0) return { id, width, height };
    const layoutOptions = {
      ...spacing,
      'elk.padding': `[top=${height + 2},left=${INSET},bottom=${INSET},right=${INSET}]`,
      'elk.nodeSize.constraints': 'MINIMUM_SIZE',
      // ELK applies the minimum before it rotates a nested graph.
      'elk.nodeSize.minimum': direction === 'DOWN' ? `(${height},${width})` : `(${width},${height})`,
    };
    return { id, layoutOptions, children: node.children.map(elkNodeOf) };
  };
  const children = parent.children.map(elkNodeOf);
  const ids = new Map(nodes.map(({ id }, index) => [id, `n${index}`]));
  const labels = arrows.map((arrow) => linesOf(arrow, measure));
  const edges = arrows.map(({ from, to }, index): ElkExtendedEdge => {
    const ends = { sources: [ids.get(from) ?? ''], targets: [ids.get(to) ?? ''] };
    return { id: `e${index}`, ...ends, labels: elkLabelsOf(labels[index] ?? [], from !== to) };
  });
  const layoutOptions = {
    ...spacing,
    'elk.algorithm': 'layered',
    'elk.direction': direction,
    ...(wrap === undefined
      ? { 'elk.hierarchyHandling': 'INCLUDE_CHILDREN' }
      : {
          'elk.layered.wrapping.strategy': 'MULTI_EDGE',
          'elk.layered.wrapping.correctionFactor': String(wrap),
          'elk.aspectRatio': String(space.width / space.height),
        }),
    'elk.json.edgeCoords': 'ROOT',
    'elk.json.shapeCoords': 'ROOT',
    'elk.padding': '[top=2,left=2,bottom=2,right=2]',
  };
  const laid = await engine({ id: 'root', layoutOptions, children, edges });
  const placed = descendantsOf(laid).flatMap((each) => {
    const node = nodes[Number(each.id.slice(1))];
    if (node === undefined) return [];
    const place = rectangleOf(each);
    const unit = inner.get(node.id);
    return [unit === undefined ? { boxes: [{ node, ...place }], lines: [] } : moved(unit, place)];
  });
  const lines = arrows.map((arrow, index): PlacedArrow => {
    const { sections = [], labels: [label = {}] = [] } = laid.edges?.[index] ?? {};
    const points = sections.flatMap((each) => [each.startPoint, ...(each.bendPoints ?? []), each.endPoint]);
    return { arrow, points, label: { ...rectangleOf(label), lines: labels[index] ?? [] } };
  });
  const { width, height } = rectangleOf(laid);
  return { width, height, ...joined([...placed, { boxes: [], lines }]) };
}

/** An inline label lies on its arrow, so it cannot be mistaken for a neighbour's. */
function elkLabelsOf(lines: readonly LabelLine[], isInline: boolean): NonNullable<ElkExtendedEdge['labels']> {
  if (lines.length === 0) return [];
  const width = Math.ceil(Math.max(...lines.map((line) => line.width))) + 8;
  const layoutOptions = { 'elk.edgeLabels.inline': String(isInline) };
  // ELK ignores a label without text.
  return [{ text: 'label', width, height: lines.length * LINE + 4, layoutOptions }];
}

function descendantsOf({ children = [] }: ElkNode): ElkNode[] {
  return children.flatMap((node) => [node, ...descendantsOf(node)]);
}

function rectangleOf({ x = 0, y = 0, width = 0, height = 0 }: Partial<Rectangle>): Rectangle {
  return { x, y, width, height };
}
