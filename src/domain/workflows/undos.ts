/** What a run's journal entries say of its undos. docs/internals/design/undo.md has the rules. */
import { recordKinds } from './step-kinds.ts';
import type { WorkflowState } from './workflow-state.ts';
import type { JournalEntry } from './workflows-model.ts';

/** The part that a run saves before its last undos. From then on it only ends. */
export const CLOSING_RECORD = '(undoing)';

/** How the name of the step begins that records the end of an `undoAll`. */
export const UNDO_ALL_PREFIX = '(undo all ';

/** A name is used again only after a failure, and then has the same key. Its undo may have run in between. */
export function undoNameOf(name: string, use: number): string {
  return use === 1 ? `${name} (undo)` : `${name} (undo ${use})`;
}

export function isUndoName(name: string): boolean {
  return / \(undo( \d+)?\)$/.test(name);
}

interface Noted {
  readonly kind?: string | undefined;
  readonly journal?: JournalEntry | undefined;
}

/** Whether the undos before this record are no longer due: it is the success of a commit, or says that they have all run. */
export function settlesUndos({ kind, journal }: Noted): boolean {
  if (journal?.undo === 'undone') return true;
  return journal?.undo === 'commits' && journal.order !== undefined && kind !== recordKinds.failure;
}

/** The records of the work whose undo is due if the run is cancelled: each record's name, and the name of that work. */
export function pendingUndosIn(saved: ReadonlyMap<string, Noted>): Map<string, string> {
  let settledAt = 0;
  for (const each of saved.values())
    if (settlesUndos(each)) settledAt = Math.max(settledAt, each.journal?.order ?? Infinity);
  const pending = new Map<string, string>();
  for (const [name, { kind, journal }] of saved)
    if (journal?.undo === 'pending' && journal.after >= settledAt)
      pending.set(name, kind === recordKinds.failure ? (journal.of ?? name) : name);
  return pending;
}

/** Call before a record is stored, if it or an earlier one has the field `undo`. */
export function countUndos(durable: WorkflowState, record: Noted, replaced: Noted | undefined): void {
  const [note, before] = [record.journal?.undo, replaced?.journal?.undo];
  if (note === 'none' && durable.pendingUndos === undefined) return;
  const change = Number(note === 'pending') - Number(before === 'pending');
  durable.pendingUndos = settlesUndos(record) ? 0 : Math.max(0, (durable.pendingUndos ?? 0) + change);
  if (note === 'undone') durable.isUndone = true;
}

/** Whether a commit has begun, and has neither succeeded nor been refused. */
export function hasOpenCommit(saved: ReadonlyMap<string, Noted>): boolean {
  return saved.values().some(({ journal }) => journal?.undo === 'commits' && journal.order === undefined);
}

export function hasPendingUndos(task: { readonly durable?: WorkflowState | undefined }): boolean {
  return (task.durable?.pendingUndos ?? 0) > 0;
}
