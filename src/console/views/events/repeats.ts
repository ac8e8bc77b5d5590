/** Keeps a repeated error, or votes that read alike, from flooding the list of events. */
import { errorKeyOf, REPEAT_PAUSE_MS, REPEATS_MIN } from '../../../wire/views/repeated-errors.ts';
import type { Line } from '../../api/shapes.ts';
import type { Row } from './rows.ts';

/** The lines that lead to each attempt. */
const startKinds: ReadonlySet<string> = new Set(['task.due', 'task.assigned', 'task.started']);

/** The lines of one error, newest first. */
type Series = Line[];

/**
 * `rows` are newest first. The newest line of an error stands for the earlier ones of that type, and for the starts of the attempts
 * that ended with them. `isComplete`: there are no earlier events than these.
 */
export function withoutRepeats(rows: readonly Row[], isComplete: boolean): readonly Row[] {
  const oldest = rows.at(-1);
  const loadedSince = isComplete ? -Infinity : (oldest?.line?.at ?? oldest?.folded?.from ?? 0);
  const byCause = new Map<string, Series>();
  const byTask = new Map<string | undefined, Series>();
  const seriesOfRows = rows.map(({ line }) => {
    if (line === null) return undefined;
    if (startKinds.has(line.kind)) return byTask.get(line.about?.id);
    byTask.delete(line.about?.id);
    const cause = errorKeyOf(line);
    if (cause === null) return undefined;
    const known = byCause.get(cause) ?? [];
    const series = (known.at(-1)?.at ?? Infinity) - line.at > REPEAT_PAUSE_MS ? [] : known;
    series.push(line);
    byCause.set(cause, series);
    byTask.set(line.about?.id, series);
    return series;
  });
  return rows.flatMap((row, index) => {
    const series = seriesOfRows[index] ?? [];
    if (series.length < REPEATS_MIN) return row;
    if (series[0] !== row.line) return [];
    const tasks = new Set(series.map(({ about }) => about?.id)).size;
    const since = series.at(-1)?.at ?? 0;
    const isPartial =
      since - loadedSince <= REPEAT_PAUSE_MS ||
      rows.some(({ isCut }, at) => isCut && seriesOfRows[at] === series);
    return { ...row, repeats: { count: series.length, tasks, since, isPartial } };
  });
}
