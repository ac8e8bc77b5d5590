/**
 * The steps that a workflow is at, as far as the ledger tells. The records of its open waits leave memory when it goes cold, but the
 * note with which it suspended stays, and names them.
 */
import { currentAttempt, type Task } from '../base/state.ts';
import { waitsIn } from './wait-notes.ts';
import { kindOf } from '../base/task-kind.ts';

const none: readonly string[] = [];

/** The open waits of a suspended task, or the step that made the last attempt of a failed or scheduled task fail. */
export function recordedStepsOf(task: Task): readonly string[] {
  const { status, durable } = task;
  if (status === 'failed' || status === 'scheduled') {
    const step = currentAttempt(task)?.blame?.step;
    return step === undefined ? none : [step];
  }
  const note = status === 'suspended' ? (durable?.note ?? null) : null;
  if (note === null) return none;
  switch (kindOf(task)) {
    case 'workflow':
    case 'actor':
      return waitsIn(note);
    case 'plain':
    case 'machine':
      return none;
  }
}
