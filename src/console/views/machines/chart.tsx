/** Draws a laid-out statechart, with the number of instances in each state and the position of one instance. */
import { useMemo } from 'preact/hooks';
import { count, plural } from '../../parts/wording.ts';
import { isInside, type Arrow, type Diagram } from './diagram.ts';
import type { Box, Layout, PlacedArrow, Point } from './layout.ts';
import { litBy, type Position } from './lit.ts';
import {
  FOLD_WIDTH,
  hasSquares,
  ICON,
  INSET,
  LINE,
  NAME_HEIGHT,
  shortened,
  SQUARE_STEP,
  SQUARES_MAX,
} from './sizes.ts';

export interface ChartMarks {
  /** The instance that is shown, or null. */
  readonly position: Position | null;
  /** Instances by state, those of its descendants included. */
  readonly counts: ReadonlyMap<string, number>;
  /** How many of those have failed. */
  readonly failures?: ReadonlyMap<string, number>;
  /** The time left on the instance's next timer, by state. */
  readonly timers?: ReadonlyMap<string, string>;
}

interface Props extends ChartMarks {
  readonly label: string;
  readonly diagram: Diagram;
  readonly layout: Layout;
  /** The state whose arrows stand out, or null. */
  readonly focus: string | null;
}

const CORNER = 8;
const HEAD = 7;
const compact = new Intl.NumberFormat('en', { notation: 'compact' });

export function Chart({ label, diagram, layout, focus, position, counts, failures, timers }: Props) {
  const { width, height, boxes, lines } = layout;
  const lit = useMemo(() => litBy(diagram, position), [diagram, position]);
  const unit = unitOf(layout, counts);
  const isCounting = position === null || counts.size > 0;
  const toneOf = (arrow: Arrow): string => {
    if (focus === null) return lit.arrow(arrow);
    const parts = arrow.parts ?? [arrow];
    if (parts.some(({ source }) => isInside(diagram, focus, source))) return 'out';
    return parts.flatMap(({ from, to }) => [from, to]).some((end) => isInside(diagram, end, focus))
      ? 'been'
      : 'faint';
  };
  const classOf = ({ node }: Box): string => {
    const isOccupied = position === null && node.kind !== 'final' && (counts.get(node.id) ?? 0) > 0;
    const shape = node.children.length === 0 ? 'leaf' : node.isRegion ? 'nest parallel-region' : 'nest';
    const tone = shape === 'leaf' && lit.state(node.id) === 'around' ? 'active' : lit.state(node.id);
    return `${shape} ${tone} ${isOccupied ? 'occupied' : ''}`;
  };
  return (
    <svg
      class={position?.hasFailed === true ? 'chart failed' : 'chart'}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
      aria-label={label}
    >
      {boxes.map(
        (box) =>
          box.node.children.length > 0 && (
            <g key={box.node.id} class={classOf(box)}>
              <rect class="outline" x={box.x} y={box.y} width={box.width} height={box.height} rx="10" />
            </g>
          ),
      )}
      {lines.map((line, index) => {
        const tone = toneOf(line.arrow);
        // A new key remounts the arrow, which restarts its animation for each transition.
        const key = tone === 'last' ? `${index} ${position?.moves[0]?.at ?? ''}` : index;
        return <ArrowLine key={key} of={line} tone={tone} />;
      })}
      {lines.map((line, index) => (
        <ArrowLabel key={index} of={line} tone={toneOf(line.arrow)} />
      ))}
      {boxes.map((box) => {
        const { id } = box.node;
        const numbers = {
          instances: box.node.isCounted && isCounting ? (counts.get(id) ?? 0) : null,
          failed: failures?.get(id) ?? 0,
          unit,
        };
        return (
          <g key={id} class={classOf(box)} transform={`translate(${box.x} ${box.y})`}>
            <State of={box} timer={timers?.get(id)} {...numbers} />
          </g>
        );
      })}
    </svg>
  );
}

/** How many instances one square stands for: the smallest of 1, 2, 3, 5, 10, 20… with which the fullest state fits. */
export function unitOf({ boxes }: Layout, counts: ChartMarks['counts']): number {
  const inLeaves = boxes
    .map(({ node }) => node)
    .filter(hasSquares)
    .map(({ id }) => counts.get(id) ?? 0);
  const least = Math.max(1, ...inLeaves.map((number) => number / SQUARES_MAX));
  const power = 10 ** Math.floor(Math.log10(least));
  return power * ([1, 2, 3, 5].find((step) => step * power >= least) ?? 10);
}

interface StateProps {
  readonly of: Box;
  /** Null if they are not counted. */
  readonly instances: number | null;
  readonly failed: number;
  readonly unit: number;
  readonly timer: string | undefined;
}

function State({ of: { node, width, height }, instances, failed, unit, timer }: StateProps) {
  const { kind, label, actors, children, folded } = node;
  if (kind === 'start') return <circle class="start" cx={width / 2} cy={height / 2} r={width / 2} />;
  if (kind === 'history' || kind === 'any')
    return (
      <>
        <rect class={`outline ${kind}`} {...{ width, height }} rx={height / 2} />
        <text class="note" x={width / 2} y={height / 2 + 4} text-anchor="middle">
          {kind === 'any' ? label : label === 'history' ? 'H' : 'H*'}
        </text>
      </>
    );
  const isLeaf = children.length === 0;
  const squares = hasSquares(node) ? Math.ceil((instances ?? 0) / unit) : 0;
  const isBare =
    isLeaf && instances === null && timer === undefined && actors.length === 0 && folded === undefined;
  return (
    <>
      {isLeaf && <rect class="outline" {...{ width, height }} rx="6" />}
      {kind === 'final' && <rect class="final" x="3" y="3" width={width - 6} height={height - 6} rx="3.5" />}
      {folded !== undefined && <path class="timer" d={isLeaf ? 'M13 13l4 4-4 4' : 'M11 15l4 4 4-4'} />}
      {folded !== undefined && isLeaf && (
        <text class="note" x={INSET} y={NAME_HEIGHT + 3 + actors.length * LINE}>
          {plural(folded, 'state')}
        </text>
      )}
      <text
        class="name"
        x={INSET + (folded === undefined ? 0 : FOLD_WIDTH)}
        y={isBare ? height / 2 + 4.5 : 21.5}
      >
        {shortened(label)}
        {kind === 'parallel' && (
          <tspan class="note" dx="8">
            in parallel
          </tspan>
        )}
      </text>
      {instances !== null && !(node.isRegion && !isLeaf) && (
        <text class={instances === 0 ? 'count zero' : 'count'} x={width - INSET} y="21.5" text-anchor="end">
          {instances < 10_000 ? count(instances) : compact.format(instances)}
        </text>
      )}
      {actors.map((actor, index) => (
        <g key={index} transform={`translate(${INSET} ${NAME_HEIGHT + 3 + index * LINE})`}>
          <path class="actor" d="M1 -8v8l7 -4z" />
          <text class="note" x={ICON - 2}>
            {shortened(actor)}
          </text>
        </g>
      ))}
      {Array.from({ length: squares }, (_, index) => (
        <rect
          key={index}
          class={index >= squares - Math.ceil(failed / unit) ? 'instance failed' : 'instance'}
          x={INSET + index * SQUARE_STEP}
          y={height - 16}
          width={SQUARE_STEP - 1.5}
          height={SQUARE_STEP - 1.5}
          rx="1.5"
        />
      ))}
      {hasSquares(node) && timer !== undefined && (
        <g transform={`translate(${INSET} ${height - 9})`}>
          <Clock />
          <text class="note" x={ICON - 1}>
            {timer}
          </text>
        </g>
      )}
    </>
  );
}

/** Stands on the baseline at the origin. */
function Clock() {
  return <path class="timer" d="M0.5 -4.5a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0 -9 0M5 -7v2.7l1.7 1" />;
}

function ArrowLine({ of: { arrow, points }, tone }: { readonly of: PlacedArrow; readonly tone: string }) {
  const [before, tip] = points.slice(-2);
  if (before === undefined || tip === undefined) return null;
  const angle = (Math.atan2(tip.y - before.y, tip.x - before.x) * 180) / Math.PI;
  // The line ends inside the head, so that a thick one does not blunt the tip.
  const path = pathOf([...points.slice(0, -1), towards(tip, before, HEAD - 2)]);
  return (
    <g class={`arrow ${tone}`}>
      <path class="shaft" d={path} pathLength={1} />
      <path class="reach" d={path} />
      <title>
        {arrow.transitions.map(({ label, condition }) => `${label} ${condition ?? ''}`.trim()).join('\n')}
      </title>
      <path
        class="arrowhead"
        d={`M0 0l${-HEAD} -3.5v7z`}
        transform={`translate(${tip.x} ${tip.y}) rotate(${angle})`}
      />
    </g>
  );
}

function ArrowLabel({ of: { arrow, label }, tone }: { readonly of: PlacedArrow; readonly tone: string }) {
  const { x, y, width, height, lines } = label;
  if (lines.length === 0) return null;
  const names = arrow.transitions.map(({ on, condition, description }) =>
    [on, condition, description].filter((part) => typeof part === 'string').join(', '),
  );
  return (
    <g class={`arrow ${tone}`} transform={`translate(${x} ${y})`}>
      <rect {...{ width, height }} rx="4" />
      {lines.map(({ text, kind, width: used }, index) => (
        <g key={index} transform={`translate(${(width - used) / 2} ${(index + 1) * LINE - 2})`}>
          {kind === 'timer' && <Clock />}
          <text class={kind === 'condition' ? 'condition' : ''} x={kind === 'timer' ? ICON : 0}>
            {text}
          </text>
        </g>
      ))}
      <title>{[...new Set(names)].join('\n')}</title>
    </g>
  );
}

/** A path through the points, with round corners. */
function pathOf(points: readonly Point[]): string {
  const at = ({ x, y }: Point): string => `${x.toFixed(1)} ${y.toFixed(1)}`;
  return points
    .map((point, index) => {
      const [before, after] = [points[index - 1], points[index + 1]];
      if (before === undefined) return `M${at(point)}`;
      if (after === undefined) return `L${at(point)}`;
      return `L${at(towards(point, before, CORNER))}Q${at(point)} ${at(towards(point, after, CORNER))}`;
    })
    .join('');
}

/** The point at `distance` from `start` in the direction of `next`, but at most half way. */
function towards(start: Point, next: Point, distance: number): Point {
  const length = Math.hypot(next.x - start.x, next.y - start.y);
  const part = Math.min(distance, length / 2) / Math.max(1, length);
  return { x: start.x + part * (next.x - start.x), y: start.y + part * (next.y - start.y) };
}
