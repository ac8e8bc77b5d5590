/**
 * A short sleep keeps its attempt, because a suspension would cost more than the slot. If it is also the only open operation, its
 * beginning has no record, and its end is stored with the result of the next step. That step may then have run although the sleep has no
 * record, so after a lost attempt the sleep counts as cut off, like that step (`cut-off-steps.ts`).
 */
import { formatFor } from '../../../domain/base/format-table.ts';
import type { Journal } from './journal.ts';
import type { Operation } from './operation.ts';

const SHORT_SLEEP_MS_MAX = 100;
/** Later sleeps suspend, so that a loop frees its slot, and meets pauses and new versions. */
const FIRST_MS = 1_000;

/** Whether an attempt may have got past this sleep without a record. A date could pass while no attempt runs, and a signal races it. */
export function mayLackRecord(
  { attempt, lifecycle }: Journal,
  time: number | Date,
  signal: AbortSignal | undefined,
): boolean {
  const isInWorkflow = attempt.format >= formatFor.taskKinds && lifecycle.onMistake === null;
  return isInWorkflow && typeof time === 'number' && time <= SHORT_SLEEP_MS_MAX && signal === undefined;
}

/** Whether the attempt stays for this new sleep, which ends at the ledger time `until`. */
export function keepsAttempt({ attempt, scopes }: Journal, operation: Operation, until: number): boolean {
  if (operation.saved !== undefined || until - operation.startedAt > SHORT_SLEEP_MS_MAX) return false;
  // Its end may have to wait for added work, however long that takes.
  if (scopes.handler.replay?.isBehind(attempt.now()) === true) return false;
  // A suspension would forget that the next step may have begun.
  if (operation.isCutOff) return true;
  return attempt.keepsSlotInShortSleeps === true && until <= attempt.at + FIRST_MS && !attempt.isLeaving;
}

/** Whether this sleep can do without a record of its beginning. Nothing can race it, so a crash only makes it begin again. */
export function isUnrecorded({ work }: Journal, { behaviour, isRecorded }: Operation): boolean {
  return behaviour.mayLackRecord === true && !isRecorded && work.operations.size === 1;
}
