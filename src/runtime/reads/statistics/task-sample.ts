/**
 * A sample of tasks with their saved values and attempts. Figures that are measured on a sample need no work while nobody asks, and a
 * new leader, an HTTP server and a past state all find the same ones.
 */
import { savedCountOf, type Task } from '../../../domain/base/state.ts';
import { withCore } from '../../../domain/cold/core.ts';
import { ConclaveError } from '../../../domain/base/errors.ts';
import { segmentsOf } from '../../../domain/values/segments.ts';
import { READ_BYTES_MAX, type ColdReader } from '../../values/cold-reader.ts';
import type { Catalog, CatalogFilter } from '../indexes/catalog.ts';

/** A sample ends with the task that takes it beyond this many saved values. */
const RECORDS_MAX = 20_000;

export interface TaskSample {
  readonly tasks: readonly Task[];
  readonly unreadable: number;
}

export interface SampleSource {
  readonly catalog: Catalog;
  readonly cold: ColdReader;
}

/** The tasks that were submitted last among those that have completed or failed, latest first. */
export function latestEnded(catalog: Catalog, filter: CatalogFilter, count: number): Task[] {
  return (['completed', 'failed'] as const)
    .flatMap((status) => catalog.latest({ ...filter, status }, count))
    .sort((a, b) => b.ordinal - a.ordinal)
    .slice(0, count);
}

/** Takes tasks until they have used this `share` of what one query may read. A core is read with the whole pack that it lies in. */
export function sampleOf(
  { catalog, cold }: SampleSource,
  candidates: readonly Task[],
  share: number,
): TaskSample {
  const tasks: Task[] = [];
  const packs = new Set<number>();
  let [bytes, records, unreadable] = [0, 0, 0];
  for (const task of candidates) {
    if (bytes > share * READ_BYTES_MAX || records > share * RECORDS_MAX) break;
    records += savedCountOf(task);
    for (const { sequence } of segmentsOf(task, 'core').flatMap(({ parts }) => parts)) {
      if (!packs.has(sequence)) bytes += catalog.state.packs.get(sequence)?.bytes ?? 0;
      packs.add(sequence);
    }
    const whole = task.cold === undefined ? task : withReadCore(task, cold);
    if (whole === null) unreadable += 1;
    else tasks.push(whole);
  }
  return { tasks, unreadable };
}

function withReadCore(task: Task, cold: ColdReader): Task | null {
  try {
    const pieces = cold.pieces(task);
    return pieces && withCore(task, pieces);
  } catch (error) {
    if (error instanceof ConclaveError) return null;
    throw error;
  }
}
