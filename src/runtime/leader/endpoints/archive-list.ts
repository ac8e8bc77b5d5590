/** Answers a request for a list of tasks that has `archived`. */
import { ConclaveError, problemOf } from '../../../domain/base/errors.ts';
import { run } from '../../../coroutine.ts';
import type { Incoming } from '../../../ports.ts';
import type { TasksQuery } from '../../../wire/messages/tasks.ts';
import { archiveSearchOf, searchArchive } from '../../reads/archive/archive-page.ts';
import type { Leader } from '../leader.ts';
import { fitting } from '../requests/fitting.ts';

export function listArchive(leader: Leader, query: TasksQuery, message: Incoming): void {
  const { state, values, queries, requestQueue } = leader;
  try {
    const search = archiveSearchOf(query, queries.resolve(query));
    const showing = {
      order: search.order,
      preview: query.preview,
      cut: fitting(requestQueue.limitFor(message)),
    };
    run(searchArchive(state, values.archive.reader, search), (found) => {
      if (leader.phase === 'over') return;
      if ('code' in found) requestQueue.refuse(message, found);
      else requestQueue.read(message, () => queries.archivePage(found, showing), false);
    });
  } catch (error) {
    if (!(error instanceof ConclaveError)) throw error;
    requestQueue.refuse(message, problemOf(error));
  }
}
