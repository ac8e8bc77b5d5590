/**
 * A step with `atMostOnce`. Its function is called only after the ledger has acknowledged the record of its beginning. Whoever finds that
 * record without an outcome must assume that the function was called, and throws `Interrupted`. Only the attempt that wrote the record can
 * know better, and then retracts it.
 */
import { failureName, type TryRecord } from '../../../domain/workflows/step-kinds.ts';
import type { Journal } from '../journal/journal.ts';
import type { End, Operation } from '../journal/operation.ts';
import { retractTry } from '../journal/try-records.ts';

/** Whether the step has had its one beginning. A deployment may have added or removed the option since then. */
export function hasUsedOnlyTry({ saved, behaviour }: Operation): boolean {
  if (saved === undefined) return false;
  const { isOnce, isRunning } = saved.value as TryRecord;
  return isOnce === true ? isRunning === true : behaviour.atMostOnce === true;
}

/** Call when the function will not be called after all. The record of a loser has already replaced that of its beginning. */
export function retractBeginning(journal: Journal, operation: Operation): void {
  const isLoser = operation.state === 'dropped' && operation.scope === null;
  if (operation.behaviour.atMostOnce === true && !isLoser) retractTry(journal, operation, 0);
}

/** No later attempt can find this failure again, so it is stored like a result, whatever the handler does with it. */
export function storedFirst(journal: Journal, operation: Operation, end: End): End | Promise<never> {
  const { name, use } = operation;
  const problem = journal.names.reserve(failureName(name, use), name);
  return problem === null ? { ...end, stored: 'first' } : journal.fail(problem, operation);
}
