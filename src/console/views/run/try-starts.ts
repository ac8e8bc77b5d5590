/**
 * Gives the last try of a step its duration. The step's record has the start of every try but that one, whose start only its log
 * lines tell. Reading a log can take long, so the rows do not wait for it.
 */
import { useMemo } from 'preact/hooks';
import { read, type Query } from '../../api/request.ts';
import { useFetched } from '../../state/fetched.ts';
import { at } from '../../state/route.ts';
import { useLast } from '../machines/last.ts';
import type { RunRow } from './rows.ts';

interface ListedTry {
  readonly step: string | null;
  readonly started_at: number | null;
  readonly ended_at: number | null;
}

/** By `keyOf`. */
type Starts = ReadonlyMap<string, number | null>;

const keyOf = (task: string, step: string | null, endedAt: number | null): string =>
  `${task} ${endedAt} ${step}`;

/** Null unless the row is a try that has ended, and whose start is unknown. */
function keyOfUntimed({ run, subject }: RunRow): string | null {
  if (subject.kind !== 'try') return null;
  const { step, startedAt, endedAt } = subject.try;
  return startedAt === null && endedAt !== null ? keyOf(run.task.task_id, step, endedAt) : null;
}

export function useTryStarts(rows: readonly RunRow[]): readonly RunRow[] {
  // The log is not shown for a past moment.
  const untimed = at.value === null ? rows.filter((row) => keyOfUntimed(row) !== null) : [];
  const reader = (_path: string, _query: Query, abort: AbortSignal) =>
    readStarts(new Set(untimed.map(({ run }) => run.task.task_id)), abort);
  const wanted = untimed.length === 0 ? null : untimed.map(keyOfUntimed).join();
  const starts = useLast(useFetched(wanted, {}, { reader, isConstant: true }).data);
  return useMemo(
    () =>
      rows.map((row) => {
        const from = starts?.get(keyOfUntimed(row) ?? '') ?? null;
        return from === null ? row : { ...row, from, workFrom: from, to: Math.max(from, row.from) };
      }),
    [rows, starts],
  );
}

async function readStarts(tasks: Iterable<string>, abort: AbortSignal): Promise<Starts> {
  const starts = new Map<string, number | null>();
  for (const id of tasks) {
    const { tries } = await read<{ readonly tries: readonly ListedTry[] }>(`tasks/${id}/tries`, {}, abort);
    for (const each of tries) starts.set(keyOf(id, each.step, each.ended_at), each.started_at);
  }
  return starts;
}
