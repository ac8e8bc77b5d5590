/** What the tables on a type's page share. */
import type { TypeSummary } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import type { ReportColumn } from '../../parts/report-table.tsx';
import { duration } from '../../parts/wording.ts';
import { hrefOf } from '../../state/route.ts';
import type { Filter } from '../tasks/filter.ts';

type Quantiles = TypeSummary['steps'][number]['duration_ms'];

export function timeColumns<Row>(head: string, timesOf: (row: Row) => Quantiles): ReportColumn<Row>[] {
  return (['p50', 'p95'] as const).map((quantile) => ({
    head: `${head} ${quantile}`,
    cell: (row) => {
      const times = timesOf(row);
      return times && duration(times[quantile], true);
    },
  }));
}

export function percent(share: number): string {
  return share > 0 && share < 0.01 ? '< 1 %' : `${Math.round(100 * share)} %`;
}

/** `about` completes the text for a screen reader. */
export function ListLink({
  filter,
  about,
  children,
}: {
  readonly filter: Filter;
  readonly about?: string;
  readonly children: string;
}) {
  const isFailed = filter['status'] === 'failed';
  return (
    <a
      class={isFailed || filter['diverged'] !== undefined ? 'bad' : 'accent'}
      href={hrefOf({ view: 'tasks', filter })}
      aria-label={about === undefined ? undefined : `${children} ${about}`}
    >
      {isFailed && <Icon of="failed" />} {children}
    </a>
  );
}
