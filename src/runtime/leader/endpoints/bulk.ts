/** The leader's side of a bulk change: counts the matching tasks, or changes the next batch and reports whether more remain. */
import { bytesInEntry } from '../../../domain/base/sizes.ts';
import { BULK_STEP_MAX, decideBulk, type BulkChange } from '../../../domain/tasks/decide-bulk.ts';
import { accepted } from '../../../domain/base/decision.ts';
import { ConclaveError, problemOf } from '../../../domain/base/errors.ts';
import { withTimes } from '../../../domain/tasks/filters.ts';
import type { Incoming } from '../../../ports.ts';
import type { BulkAnswer } from '../../../wire/operations.ts';
import type { BulkMessage } from '../../../wire/messages/tasks.ts';
import type { Leader } from '../leader.ts';
import { wrongSelection, type Selection } from '../../reads/indexes/selection.ts';
import { nameOf } from '../requests/submission.ts';
import { lookupsOfRequest } from '../../../domain/tasks/request-lookups.ts';

export function changeMany(leader: Leader, body: BulkMessage, message: Incoming, change: BulkChange): void {
  const { requestQueue, queries, options } = leader;
  const { before = leader.state.sequence } = body;
  let selection: Selection;
  try {
    selection = withTimes({ ...body, before }, options.ledgerNow());
  } catch (error) {
    if (!(error instanceof ConclaveError)) throw error;
    requestQueue.reject(message, problemOf(error));
    return;
  }
  const selected = queries.selected(selection, change);
  const wrong = wrongSelection(body, change) ?? selected.oversizedSearch();
  if (wrong !== null) {
    requestQueue.reject(message, wrong);
    return;
  }
  const answer = (counts: Pick<BulkAnswer, 'count'>, isDone: boolean): BulkAnswer => ({
    ...counts,
    before,
    isDone,
    ...(isDone && selected.leftOut()),
  });
  if (body.dryRun === true) {
    requestQueue.read(message, () => answer(selected.counts(), true), false);
    return;
  }
  const name = nameOf(body, message.data, () => options.random.id());
  // No other change applies to a run that has completed or was cancelled.
  const deleted = change === 'delete' ? (body.ids ?? []) : [];
  requestQueue.decide<BulkAnswer>(message, {
    addresses: () => [...lookupsOfRequest(name), ...deleted.map((id) => ({ id }))],
    bytes: BULK_STEP_MAX * bytesInEntry.bulkTask,
    decide: (context) => {
      const verdict = decideBulk(context, name, { change, find: selected.next });
      return verdict.kind === 'refused'
        ? verdict
        : accepted(answer({ count: verdict.value }, verdict.value < BULK_STEP_MAX));
    },
    view: (value) => value,
  });
}
