/**
 * The steps that a workflow is at, as far as the ledger tells. The records of its open waits leave memory when it goes cold, but the
 * note with which it suspended stays, and names them. Stored notes outlive a release, so a wording may be added here and never removed.
 */
import { currentAttempt, type Task } from '../base/state.ts';
import { NOTE_LENGTH_MAX } from '../base/workflow-bounds.ts';

/** A name may contain a semicolon too, so a note is only split before the first words of a part. */
const SEPARATOR = /; (?=waits (?:at|for|to) |sleeps at |is cancelled|then continues |and \d+ more$)/;
const nameInside = [
  /^waits at (.+?) for (?:a message|an answer|a child|\d+ children)(?: of type .*)?$/s,
  /^waits to try step (.+) again$/s,
];
const nameAtEnd = /^(?:sleeps at|waits for (?:room to open )?the vote) (.+)$/s;

const none: readonly string[] = [];

/** The open waits of a suspended task, or the step that made the last attempt of a failed or scheduled task fail. */
export function recordedStepsOf(task: Task): readonly string[] {
  const { status, durable } = task;
  if (status === 'failed' || status === 'scheduled') {
    const step = currentAttempt(task)?.blame?.step;
    return step === undefined ? none : [step];
  }
  if (status !== 'suspended' || durable === undefined || durable.states.length > 0) return none;
  return durable.note === null ? none : waitsIn(durable.note);
}

function waitsIn(note: string): string[] {
  const parts = note.split(SEPARATOR);
  return parts.flatMap((part, index) => {
    // The beginning of a name that was cut off could be the whole name of another step.
    const mayBeCut = index === parts.length - 1 && note.length >= NOTE_LENGTH_MAX - 1;
    const wordings = mayBeCut ? nameInside : [...nameInside, nameAtEnd];
    return wordings.flatMap((wording) => wording.exec(part)?.[1] ?? []);
  });
}
