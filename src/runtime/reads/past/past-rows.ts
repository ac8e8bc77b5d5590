/**
 * Finds the tasks that were cold rows in a past state. The blocks of that state may be gone, but a row never changes. So such a task is
 * the row in its next recall, or else its present row.
 */
import { answerTo } from '../../../coroutine.ts';
import { answersToId } from '../../../domain/archive/addresses.ts';
import type { ColdRow } from '../../../domain/archive/rows.ts';
import { isCold } from '../../../domain/base/cold-tasks.ts';
import { problem, problemOf } from '../../../domain/base/errors.ts';
import { chainOf } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { RunArchive, RunFinding, RunLookup } from '../../values/kept-tasks.ts';
import { entryOf } from './entry-cache.ts';
import { piecesOf, type PastSource } from './source.ts';

const notFound = problem(
  'LIMIT_REACHED',
  'the task was cold then, and its row cannot be found now; retry later',
);

/** Archived runs and names count as absent. */
export function pastRows(state: FleetState, source: PastSource): RunArchive {
  const wasCold = (lookup: RunLookup): lookup is { readonly id: string } =>
    'id' in lookup && isCold(state, lookup.id);
  const find = async (lookup: RunLookup | undefined): Promise<RunFinding> =>
    lookup !== undefined && wasCold(lookup) ? await rowAfter(source, state.sequence, lookup.id) : 'absent';
  return {
    peek: (lookup) => (wasCold(lookup) ? 'unread' : 'absent'),
    *find([first]) {
      return [yield* answerTo<RunFinding>((done) => void find(first).catch(problemOf).then(done))];
    },
  };
}

async function rowAfter(source: PastSource, sequence: number, id: string): Promise<RunFinding> {
  // This comes first, so that the entries include each recall before the present row.
  const present = (await source.coldRow?.(id)) ?? null;
  const { last } = await source.ends();
  let next = sequence + 1;
  for await (const piece of next > last ? [] : piecesOf(source, { from: next, to: last }))
    for (const data of piece) {
      const row = recalledIn(data, next, id);
      if (row !== undefined) return row;
      next += 1;
    }
  return present !== null && answersToId(present, id) ? present : notFound;
}

function recalledIn(data: Uint8Array, sequence: number, id: string): ColdRow | undefined {
  for (const event of entryOf(data, sequence).events)
    if (
      event.type === 'archive.recalled' &&
      event.row.kind === 'cold' &&
      chainOf(event.row.id) === chainOf(id)
    )
      return event.row;
  return undefined;
}
