/** Output that a replay writes between two steps is withheld until it is known whether an earlier attempt has written it. */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { ScopeSequencer } from './sequencer.ts';

/** What came before a new operation is new, unless an earlier attempt got further. */
export function noteBeginning(
  attempt: WorkflowAttempt,
  { replay, delivered }: ScopeSequencer,
  isRecorded: boolean,
): void {
  if (!attempt.isReplaying) return;
  const isNew = !isRecorded && replay?.history.hasEndAfter(delivered) !== true;
  attempt.settleWithheld(isNew);
  attempt.isReplaying = !isNew;
}

/** What came before an outcome has been written. `order` is that of a recorded outcome, and null for a new one. */
export function noteDelivery(
  attempt: WorkflowAttempt,
  { replay }: ScopeSequencer,
  order: number | null,
): void {
  if (order === null && !attempt.isReplaying) return;
  attempt.settleWithheld(false);
  attempt.isReplaying =
    order !== null && replay !== null && (replay.history.hasOpenWaits || replay.history.hasEndAfter(order));
}
