/** Builds the views defined in `src/wire/views/statecharts.ts`. */
import type { StoredChart, ChartVersion } from '../../../domain/statecharts/statecharts-model.ts';
import type { ChartGraph } from '../../../lib/chart-graph.ts';
import { parseShape } from '../../../wire/views/chart-shape.ts';
import {
  COUNTED_STATES_MAX,
  type StatechartsQuery,
  type StatechartView,
} from '../../../wire/views/statecharts.ts';
import type { Catalog } from '../indexes/catalog.ts';
import { countsByState } from '../indexes/lane-counts.ts';

const parsed = new WeakMap<ChartVersion, ChartGraph | null>();

/** All charts with their totals, or the requested one with its shape and states. Empty if that type has none. */
export function statechartViews(catalog: Catalog, { type, version }: StatechartsQuery): StatechartView[] {
  const { statecharts } = catalog.state;
  if (type === undefined) {
    const records = [...statecharts.values()].sort((a, b) => (a.type < b.type ? -1 : 1));
    return records.map((record) => summaryOf(catalog, record, chosen(record, version)));
  }
  const record = statecharts.get(type);
  if (record === undefined) return [];
  const stored = chosen(record, version);
  const shape = parsed.getOrInsertComputed(stored, () =>
    stored.shape === undefined ? null : parseShape(stored.shape),
  );
  const states: NonNullable<StatechartView['states']>[number][] = [];
  for (const [state, { oldestAt, ...counts }] of countsByState(catalog, type)) {
    if (states.push({ state, ...counts, ...(oldestAt !== null && { oldestAt }) }) === COUNTED_STATES_MAX)
      break;
  }
  states.sort((a, b) => (a.state < b.state ? -1 : 1));
  return [{ ...summaryOf(catalog, record, stored), states, shape }];
}

function chosen({ versions }: StoredChart, wanted: number | undefined): ChartVersion {
  const found = versions.find(({ version }) => version === wanted);
  return found ?? versions.reduce((best, each) => (each.version > best.version ? each : best));
}

function summaryOf(
  catalog: Catalog,
  { type, versions }: StoredChart,
  { version, digest }: ChartVersion,
): StatechartView {
  const { completed = 0, failed = 0, cancelled: _, ...others } = catalog.types.get(type) ?? {};
  const open = Object.values<number>(others).reduce((sum, count) => sum + count, 0);
  const numbers = versions.map((each) => each.version).sort((a, b) => a - b);
  return { type, version, versions: numbers, digest, open, failed, completed };
}
