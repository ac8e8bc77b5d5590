/** Reads what a task's suspension has stored: a list of waits or, from an old ledger or an agent that sends no list, a note. */
import { isCutNote, namesInNote, typedWaitsInNote } from '../../migrations/wait-notes.ts';
import { noteOfWaits, type OpenWait } from './waits.ts';

/** A workflow's state, or the event of its suspension. */
interface Suspension {
  readonly note?: string | null;
  readonly waits?: readonly OpenWait[] | undefined;
  readonly unlistedWaits?: number | undefined;
}

/** A `receive` that names the types of its messages. */
export interface TypedWait {
  readonly name: string;
  readonly types: readonly string[];
}

/** Where the task stands, for people. */
export function noteOf({ note, waits, unlistedWaits }: Suspension = {}): string | null {
  return waits === undefined ? (note ?? null) : noteOfWaits({ waits, unlistedWaits });
}

export function listedNamesOf({ note, waits }: Suspension): string[] {
  return waits?.flatMap(({ name }) => name ?? []) ?? namesInNote(note ?? '');
}

export function typedWaitsOf({ note, waits }: Suspension): TypedWait[] {
  if (waits === undefined) return typedWaitsInNote(note ?? '');
  return waits.flatMap(({ kind, name, types }) =>
    kind === 'message' && name !== undefined && types !== undefined ? { name, types } : [],
  );
}

/** Whether the task has further waits, which only its open journal entries tell. */
export function hasUnlistedWaits({ note, waits, unlistedWaits }: Suspension): boolean {
  return waits === undefined ? isCutNote(note ?? '') : unlistedWaits !== undefined;
}
