/** Which shapes of statecharts are stored. A shape is only for display, so none is ever a reason to refuse a report. */
import { sumOf } from '../../lib/sum.ts';
import type { DecisionContext } from '../base/decision.ts';
import type { FleetState } from '../base/state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import {
  CHART_TYPES_MAX,
  chartBytes,
  SHAPE_BYTES_MAX,
  SHAPES_BYTES_MAX,
  withVersion,
  type ReportedChart,
} from './statecharts-model.ts';

/** During a deployment, agents run two shapes of one version. The replaced one may return only after this long. */
const REPLACED_MS = 60_000;
/** Shapes outlive their tasks, so they must leave a small fleet capacity for work. */
const KEPT_BYTES_SHARE = 0.05;

/** Charts that one new shape may displace. */
const DROPS_MAX = 8;
/** Events that `decideChart` emits. */
export const CHART_EVENTS_MAX = DROPS_MAX + 1;

/** The digests whose shapes an agent need not send, or undefined if the type has none. */
export function knownDigests({ statecharts }: FleetState, type: string, now: number): string[] | undefined {
  return statecharts
    .get(type)
    ?.versions.flatMap(({ digest, replaced, at }) =>
      replaced !== undefined && now < at + REPLACED_MS ? [digest, replaced] : [digest],
    );
}

/** Without capacity for the shape, only the digest is stored, so that agents stop sending it. */
export function decideChart(context: DecisionContext, type: string, chart: ReportedChart): void {
  const { state, settings, at } = context;
  const { version, digest, shape } = chart;
  if (knownDigests(state, type, at)?.includes(digest) === true) return;
  const others = [...state.statecharts.values()].filter((record) => record.type !== type);
  const unused = others
    .filter((record) => (state.counts.tasksByType.get(record.type) ?? 0) === 0)
    .slice(0, DROPS_MAX);
  const own = chartBytes(withVersion(type, state.statecharts.get(type), chart, at));
  const budget = Math.min(SHAPES_BYTES_MAX, KEPT_BYTES_SHARE * settings.keptBytesMax);
  let excess = others.reduce((sum, record) => sum + chartBytes(record), own) - budget;
  const spare = sumOf(unused, chartBytes);
  const fits = shape !== undefined && valueBytes(shape) <= SHAPE_BYTES_MAX && excess <= spare;
  for (const record of fits ? unused : []) {
    if (excess <= 0) break;
    excess -= chartBytes(record);
    context.emit({ type: 'statechart.dropped', id: record.type });
  }
  const oldest = unused[0] ?? others[0];
  if (oldest !== undefined && !state.statecharts.has(type) && state.statecharts.size >= CHART_TYPES_MAX)
    context.emit({ type: 'statechart.dropped', id: oldest.type });
  context.emit({ type: 'statechart.stored', id: type, version, digest, ...(fits ? { shape } : {}) });
}
