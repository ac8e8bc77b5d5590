/** The rows of the table of types. They join what the overview knows of the open runs with the outcomes of a recent period. */
import { useState } from 'preact/hooks';
import type { Overview, TaskTypes } from '../../api/shapes.ts';
import { useFetched } from '../../state/fetched.ts';
import { overview, pastProblem } from '../../state/shown.ts';
import { useLast } from '../machines/last.ts';
import type { TypeRow } from './places.ts';

export const periods = [
  { name: 'Last hour', ms: 3_600_000 },
  { name: 'Last 5 minutes', ms: 300_000 },
] as const;

const FETCHED_MAX = 100;

export interface TypeRows {
  /** Null until the first response. Those that need attention come first, then the busiest. */
  readonly rows: readonly TypeRow[] | null;
  readonly problem: string | null;
  /** The number of types that have no row. */
  readonly unlisted: number;
  /** Where the counts begin, if that is within the period. */
  readonly countedSince: number | null;
  readonly periodMs: number;
  readonly onPeriod: (ms: number) => void;
}

export function useTypeRows(): TypeRows {
  const [periodMs, onPeriod] = useState<number>(periods[0].ms);
  const fleet = overview.value;
  const fetched = useFetched<TaskTypes>(fleet && 'types', {
    window_ms: periodMs,
    limit: FETCHED_MAX,
    schemas: false,
  });
  // The rows stay while another period or moment loads.
  const data = useLast(fetched.data);
  const rows = data && fleet && rowsOf(data, fleet);
  return {
    rows,
    problem: pastProblem.value ?? fetched.problem,
    unlisted: Math.max(0, (data?.total ?? 0) - (rows?.length ?? 0)),
    countedSince: fetched.data && fetched.data.to - fetched.data.from < periodMs ? fetched.data.from : null,
    periodMs,
    onPeriod,
  };
}

function rowsOf({ types }: TaskTypes, { runs, work }: Overview): TypeRow[] {
  const names = new Set([...types.map(({ task_type: type }) => type), ...runs.map(({ type }) => type)]);
  const rows = [...names].map((type) => {
    const recent = types.find((each) => each.task_type === type);
    const own = runs.find((each) => each.type === type);
    const isActor = recent?.kind === 'actor' || own?.is_actor === true || recent?.calls !== undefined;
    return { type, isActor, recent, runs: own, work: work.find((each) => each.type === type) };
  });
  // Runs that only wait are not busy, but they are the user's work as much as those that are.
  const rankOf = (row: TypeRow): number => (isTroubled(row) ? 2 : (row.runs?.open ?? 0) > 0 ? 1 : 0);
  return rows.sort((a, b) => rankOf(b) - rankOf(a));
}

export function isTroubled({ recent, runs, work }: TypeRow): boolean {
  const troubles = (recent?.failed ?? 0) + (recent?.rejected_calls ?? 0) + (runs?.diverged ?? 0);
  return troubles > 0 || work?.state === 'stuck';
}
