/** What an operator is shown of a run's undos. Nothing is decided by it. */
import { namesAndRest } from '../../lib/name-list.ts';
import { counted } from '../../lib/counted.ts';
import type { Task } from '../base/state.ts';
import { recordKinds } from './step-kinds.ts';
import type { UndoState } from './undo-states.ts';
import { CLOSING_RECORD, pendingUndosIn, settlesUndos, UNDO_ALL_PREFIX, undoNameOf } from './undos.ts';
import type { DurableValue } from './workflow-state.ts';

/** By the name of each record that has an undo or commits. The task's records must be in memory. */
export function undoStatesOf({ durable, status }: Task): Map<string, UndoState> {
  const states = new Map<string, UndoState>();
  if (durable?.pendingUndos === undefined) return states;
  const { saved } = durable;
  const orderOf = ({ journal }: DurableValue): number => journal?.order ?? Number.MAX_SAFE_INTEGER;
  const settling = [...saved.values()].filter(settlesUndos).sort((a, b) => orderOf(a) - orderOf(b));
  const isCommit = ({ name }: DurableValue): boolean =>
    name !== CLOSING_RECORD && !name.startsWith(UNDO_ALL_PREFIX);
  for (const each of settling) if (isCommit(each)) states.set(each.name, 'commits');
  for (const { name, kind, at, journal } of saved.values()) {
    if (journal?.undo !== 'pending') continue;
    const undo = saved.get(undoNameOf(kind === recordKinds.failure ? (journal.of ?? name) : name, 1));
    const settled = settling.find((each) => orderOf(each) > journal.after);
    if (settled !== undefined) states.set(name, isCommit(settled) ? 'committed' : 'undone');
    else if (undo?.kind === 'step' && undo.at >= at) states.set(name, 'undone');
    else states.set(name, status === 'cancelled' ? 'skipped' : 'pending');
  }
  return states;
}

/** Undefined unless the run, or an actor's call, has begun to be undone. A cold task that is not yet undone has no record to tell. */
export function undoingOf({ durable, status }: Task): 'begun' | 'done' | undefined {
  if (durable?.pendingUndos === undefined) return undefined;
  if (durable.isUndone === true) return 'done';
  const hasBegun = durable.callDroppedAt !== undefined || durable.saved.has(CLOSING_RECORD);
  return hasBegun && status !== 'cancelled' ? 'begun' : undefined;
}

/** The clause of an explanation, or an empty string. */
export function undosText(task: Task): string {
  const { durable, status } = task;
  if (durable?.pendingUndos === undefined) return '';
  const undoing = undoingOf(task);
  if (undoing === 'done') return 'it has been undone';
  const states = undoStatesOf(task);
  const left = [...pendingUndosIn(durable.saved)].filter(([record]) => states.get(record) !== 'undone');
  const names = [...new Set(left.map(([, step]) => step))];
  const list = names.length > 0 ? namesAndRest(names) : counted(durable.pendingUndos, 'step');
  const [what, ending] =
    durable.call === undefined ? ['it', 'a cancellation'] : ['its call', 'a rejection or drop'];
  if (undoing === 'begun')
    return `${what} is ${status === 'failed' ? 'partly' : 'being'} undone${names.length > 0 ? `, with ${list} left` : ''}`;
  if (durable.pendingUndos > 0)
    return status === 'cancelled' ? `the undos of ${list} were skipped` : `${ending} would undo ${list}`;
  const commit = [...states].findLast(([, state]) => state === 'commits');
  return commit === undefined || status === 'completed' ? '' : `${what} has committed at ${commit[0]}`;
}
