/** Draws a statechart with its current state. The layout is computed at build time. */
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Machine } from '../../api/shapes.ts';
import { count } from '../../parts/wording.ts';
import type { DrawnChart, DrawnEdge, DrawnState } from './drawn.ts';
import { litBy } from './lit.ts';

interface Props {
  readonly name: string;
  readonly chart: DrawnChart;
  /** Null until loaded. */
  readonly machine: Machine | null;
  /** The number of instances in each state, by the state's last key. Empty for a chart with a single instance. */
  readonly counts: Readonly<Record<string, number>>;
}

export function Chart({ name, chart, machine, counts }: Props) {
  const { width, height, states, edges } = chart;
  const lit = litBy(chart, machine);
  const last = machine?.moves[0];
  const scroller = useRef<HTMLDivElement>(null);
  const current = states.find(({ id }) => id === machine?.state);
  // If the chart overflows, centre the current state.
  useLayoutEffect(() => {
    const box = scroller.current;
    if (box === null || current === undefined) return;
    const { x, y, width: wide, height: high } = current;
    box.scrollTo(x + (wide - box.clientWidth) / 2, y + (high - box.clientHeight) / 2);
  }, [current]);
  return (
    <div class="scroll" ref={scroller}>
      <svg
        class="drawing chart"
        viewBox={`0 0 ${width} ${height}`}
        style={{ width: `${width}px` }}
        role="img"
        aria-label={`The statechart ${name}${machine === null ? '' : `, in state ${machine.state}`}`}
      >
        <Markers />
        {states.map(
          (state) => state.kind === 'nest' && <Nest key={state.id} of={state} light={lit.state(state.id)} />,
        )}
        {edges.map((edge) => {
          const light = lit.edge(edge);
          // A new key remounts the edge, which restarts its animation for each transition.
          const key = `${edge.from} ${edge.to}${light === 'last' ? ` ${last?.at ?? ''}` : ''}`;
          return <Edge key={key} of={edge} light={light} />;
        })}
        {states.map(
          (state) =>
            state.kind !== 'nest' && (
              <State
                key={state.id}
                of={state}
                light={lit.state(state.id)}
                others={(counts[state.key] ?? 0) - (state.id === machine?.state ? 1 : 0)}
              />
            ),
        )}
      </svg>
    </div>
  );
}

function Markers() {
  return (
    <defs>
      {['to', 'to-been', 'to-last'].map((id) => (
        <marker
          key={id}
          id={id}
          class={id}
          viewBox="0 0 8 8"
          refX="7"
          refY="4"
          markerWidth="8"
          markerHeight="8"
          markerUnits="userSpaceOnUse"
          orient="auto"
        >
          <path d="M0 .5 7.5 4 0 7.5z" />
        </marker>
      ))}
    </defs>
  );
}

function Nest({ of, light }: { readonly of: DrawnState; readonly light: string }) {
  const { x, y, width, height, key, description } = of;
  return (
    <g>
      <rect class={`nest ${light === '' ? '' : 'been'}`} {...{ x, y, width, height }} rx="10" />
      <text class="strong" x={x + 14} y={y + 23}>
        {key}
      </text>
      {description !== null && <title>{description}</title>}
    </g>
  );
}

function Edge({ of, light }: { readonly of: DrawnEdge; readonly light: string }) {
  const marker = light === '' ? 'to' : `to-${light}`;
  return (
    <g>
      <path class={`edge ${light}`} d={of.path} pathLength={1} marker-end={`url(#${marker})`} />
      <text
        class={light === 'last' ? 'small on' : 'small'}
        text-anchor="middle"
        x={of.labelX}
        y={of.labelY + 4}
      >
        {of.label}
      </text>
    </g>
  );
}

/** Larger counts are shown as a number. */
const SQUARES_MAX = 6;

interface StateProps {
  readonly of: DrawnState;
  readonly light: string;
  readonly others: number;
}

function State({ of, light, others }: StateProps) {
  const { x, y, width, height, key, kind, description } = of;
  if (kind === 'start') return <circle class="start" cx={x + width / 2} cy={y + height / 2} r={width / 2} />;
  const isOn = light === 'active';
  const squares = Math.max(0, others);
  return (
    <g>
      <rect class={`node ${light}`} {...{ x, y, width, height }} rx="6" />
      <text x={x + 14} y={y + 22}>
        {key}
      </text>
      {others > SQUARES_MAX ? (
        <text class={`small ${isOn ? 'inband now' : ''}`} text-anchor="end" x={x + width - 12} y={y + 22}>
          {count(others)}
        </text>
      ) : (
        <g class={`others ${isOn ? 'on' : ''}`}>
          {Array.from({ length: squares }, (_, index) => (
            <rect key={index} x={x + width - 20 - 11 * index} y={y + 13} width="8" height="8" rx="2" />
          ))}
        </g>
      )}
      {description !== null && <title>{description}</title>}
    </g>
  );
}
