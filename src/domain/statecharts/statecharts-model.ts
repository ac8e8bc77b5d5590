/** The shapes of users' statecharts: one for each task type and version. The domain does not look inside a shape. */
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf } from '../base/rows.ts';
import { bytesInSnapshot } from '../base/sizes.ts';
import { recordMap } from '../base/state-parts.ts';
import { valueBytes } from '../base/value-bytes.ts';

export const SHAPE_BYTES_MAX = 131_072;
/** The shapes of all types together. */
export const SHAPES_BYTES_MAX = 4_194_304;
export const CHART_VERSIONS_MAX = 8;
export const CHART_TYPES_MAX = 1_000;

/** A chart as an agent reports it. */
export interface ReportedChart {
  readonly version: number;
  /** Identifies the version and the shape. */
  readonly digest: string;
  /** JSON of a `ChartGraph`. Absent if it is too large. */
  readonly shape?: string;
}

export interface ChartVersion extends ReportedChart {
  /** Ledger time at which it was stored. */
  readonly at: number;
  /** Digest of the shape that this version had before. */
  readonly replaced?: string;
}

export interface StoredChart {
  readonly type: string;
  /** Never empty; the latest stored is last. */
  readonly versions: readonly ChartVersion[];
}

/** `id` is the task type. */
export interface StatechartEvents {
  /** Replaces the shape of that version. A type keeps its `CHART_VERSIONS_MAX` latest stored versions. */
  'statechart.stored': { readonly id: string } & ReportedChart;
  /** Removes all versions, to free capacity. */
  'statechart.dropped': { readonly id: string };
}

export interface StatechartState {
  /** By type; the latest stored is last. */
  readonly statecharts: Map<string, StoredChart>;
}

const versionRow = rowOf<ChartVersion>('a version of a statechart', {
  version: column.count,
  digest: column.text(),
  shape: column.optionalText,
  at: column.number,
  replaced: column.optionalText,
});

export const statechartsModel = defineModel<StatechartEvents, StatechartState>()({
  events: {
    'statechart.stored': {
      about: 'statechart',
      kind: null,
      describe: ({ id, version }) => ({
        tone: 'plain',
        text: `statechart ${id} was stored`,
        detail: `version ${version}`,
      }),
    },
    'statechart.dropped': {
      about: 'statechart',
      kind: null,
      describe: ({ id }) => ({
        tone: 'plain',
        text: `statechart ${id} was dropped`,
        detail: 'to free capacity for another',
      }),
    },
  },
  state: {
    statecharts: recordMap({
      keyOf: ({ type }) => type,
      row: rowOf<StoredChart>('a statechart', { type: column.text(), versions: column.rows(versionRow) }),
      copy: 'shared',
    }),
  },
});

export function chartBytes(record: StoredChart | undefined): number {
  if (record === undefined) return 0;
  return record.versions.reduce(
    (sum, { shape }) => sum + bytesInSnapshot.chartVersion + valueBytes(shape),
    record.type.length,
  );
}

/** The record after `chart` is stored. */
export function withVersion(
  type: string,
  record: StoredChart | undefined,
  chart: ReportedChart,
  at: number,
): StoredChart {
  const versions = record?.versions ?? [];
  const before = versions.find(({ version }) => version === chart.version);
  const added = { ...chart, at, ...(before === undefined ? {} : { replaced: before.digest }) };
  return {
    type,
    versions: [...versions.filter((each) => each !== before), added].slice(-CHART_VERSIONS_MAX),
  };
}
