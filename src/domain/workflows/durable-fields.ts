/**
 * What each copy of a task does with each field of its durable part, as in `tasks/task-fields.ts`. A reduced run has no durable part.
 * `fresh`: whether a retry with that option removes the field, beside what its own code changes.
 */
import type { CopyRule, Placing } from '../base/field-tables.ts';
import type { Totals, WorkflowState } from './workflow-state.ts';

type Stored = Omit<WorkflowState, keyof Totals>;
type Row<Value> = { stored: Placing<Value>; successor: CopyRule; fresh: 'keep' | 'drop' };

export const durableFields = {
  saved: { stored: 'column', successor: 'drop', fresh: 'keep' },
  mailbox: { stored: 'column', successor: 'derived', fresh: 'keep' },
  children: { stored: 'column', successor: 'drop', fresh: 'keep' },
  past: { stored: 'column', successor: 'drop', fresh: 'keep' },
  numbered: { stored: 'column', successor: 'keep', fresh: 'keep' },
  shown: { stored: 'column', successor: 'drop', fresh: 'keep' },
  commit: { stored: 'column', successor: 'drop', fresh: 'keep' },
  passedOn: { stored: 'column', successor: 'drop', fresh: 'keep' },
  wokenAt: { stored: 'column', successor: 'drop', fresh: 'keep' },
  wake: { stored: 'column', successor: 'drop', fresh: 'keep' },
  note: { stored: 'column', successor: 'drop', fresh: 'keep' },
  states: { stored: 'column', successor: 'drop', fresh: 'keep' },
  visited: { stored: 'added', successor: 'drop', fresh: 'keep' },
  late: { stored: 'added', successor: 'drop', fresh: 'drop' },
  // The payload may stand for something to release, so the successor cleans up even if it has not run yet.
  cleanupMs: { stored: 'added', successor: 'keep', fresh: 'keep' },
  cleanup: { stored: 'added', successor: 'drop', fresh: 'keep' },
  predecessor: { stored: 'added', successor: 'derived', fresh: 'keep' },
  successor: { stored: 'added', successor: 'drop', fresh: 'keep' },
  enteredAt: { stored: 'added', successor: 'drop', fresh: 'keep' },
  hasFreedSlot: { stored: 'added', successor: 'drop', fresh: 'keep' },
  call: { stored: 'added', successor: 'drop', fresh: 'keep' },
  isActor: { stored: 'added', successor: 'drop', fresh: 'keep' },
  divergence: { stored: 'added', successor: 'drop', fresh: 'keep' },
  // The successor's payload may have marks.
  hasMarks: { stored: 'added', successor: 'keep', fresh: 'keep' },
  window: { stored: 'added', successor: 'drop', fresh: 'keep' },
  idleUntil: { stored: 'added', successor: 'drop', fresh: 'keep' },
  idleSince: { stored: 'added', successor: 'drop', fresh: 'drop' },
  callAt: { stored: 'added', successor: 'drop', fresh: 'keep' },
  droppedIn: { stored: 'added', successor: 'drop', fresh: 'keep' },
  assignedUpTo: { stored: 'added', successor: 'drop', fresh: 'keep' },
  repairs: { stored: 'added', successor: 'drop', fresh: 'keep' },
  effectCounts: { stored: 'added', successor: 'drop', fresh: 'keep' },
  hasOnceStep: { stored: 'added', successor: 'drop', fresh: 'drop' },
  hasTypeMarks: { stored: 'added', successor: 'drop', fresh: 'drop' },
  hasExtendedMarks: { stored: 'added', successor: 'drop', fresh: 'drop' },
  retry: { stored: 'added', successor: 'drop', fresh: 'keep' },
  hasHeldSends: { stored: 'added', successor: 'drop', fresh: 'keep' },
  waits: { stored: 'added', successor: 'drop', fresh: 'keep' },
  unlistedWaits: { stored: 'added', successor: 'drop', fresh: 'keep' },
  hasBegunPromise: { stored: 'added', successor: 'drop', fresh: 'keep' },
  stateLeads: { stored: 'added', successor: 'drop', fresh: 'drop' },
  pendingUndos: { stored: 'added', successor: 'drop', fresh: 'drop' },
  callDroppedAt: { stored: 'added', successor: 'drop', fresh: 'drop' },
  isUndone: { stored: 'added', successor: 'drop', fresh: 'drop' },
  index: { stored: 'added', successor: 'drop', fresh: 'drop' },
  // The successor's payload may be the request that the message has made.
  lastSender: { stored: 'added', successor: 'keep', fresh: 'keep' },
} as const satisfies { [Name in keyof Stored]-?: Row<Stored[Name]> };
