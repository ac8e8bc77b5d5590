/**
 * What the strict rule needs to know, and the records do not say. Each note is a part, which any release ignores. It is stored no later
 * than its record, and a retry from an earlier step forgets it. A task that has run without the option has none.
 */
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import type { RecordedWork } from '../journal/history.ts';
import type { Operation, Value } from '../journal/operation.ts';
import type { StepRecords } from '../journal/records.ts';
import { UNPROMPTED_GRACE_MS, type ReplayedScope } from '../journal/replay-rule.ts';
import type { AttemptParts } from '../journal/attempt-parts.ts';

/** Before the order of a stored failure. `retry --only` forgets the failure and keeps the note, which is the only trace of that repair. */
const FAILURE_PREFIX = '(failure at ';
/** How long an attempt had run when I/O outside steps or a timer led to work beside other work. */
const PLAIN_WAIT_NAME = '(longest plain I/O)';
/** Changed code holds its slot for this long before it counts as diverged. */
const PLAIN_WAIT_MS_MAX = 600_000;

type FailureNote = Pick<Operation, 'name' | 'use'> & { readonly order: number };

/** Writes the notes of one attempt. */
export class Notes {
  #longestMs = 0;

  on({ kind, journal }: Value, operation: Operation, parts: AttemptParts): Value[] {
    const { name, use, scope, saved, behaviour } = operation;
    if (journal === undefined || scope !== null) return [];
    const { after, order } = journal;
    const notes: Omit<Value, 'kind'>[] = this.#ofPlainWait(operation, parts);
    if (kind === recordKinds.failure && order !== undefined) {
      const value: FailureNote = { name, use, order };
      notes.push({ name: `${FAILURE_PREFIX}${order})`, value, journal: { after: order } });
    }
    const target = behaviour.recipient ?? behaviour.subject;
    if (order === undefined && saved === undefined && target !== undefined)
      notes.push({ name: targetName(operation), value: target, journal: { after, of: name } });
    return notes
      .filter((note) => parts.names.reserveSpare(note.name))
      .map((note) => ({ ...note, kind: recordKinds.part }));
  }

  /** Only if a replay would otherwise have less than half of its grace to spare. */
  #ofPlainWait(
    { isUnprompted, startedAt }: Operation,
    { attempt, records }: AttemptParts,
  ): Omit<Value, 'kind'>[] {
    const ms = isUnprompted ? Math.min(PLAIN_WAIT_MS_MAX, startedAt - attempt.at) : 0;
    const allowedMs = Math.max(plainWaitMsOf(records), UNPROMPTED_GRACE_MS + this.#longestMs);
    if (ms <= allowedMs - UNPROMPTED_GRACE_MS / 2) return [];
    this.#longestMs = ms;
    return [{ name: PLAIN_WAIT_NAME, value: ms, journal: { after: 0 } }];
  }
}

/** How long a replay waits for I/O outside steps that comes before a record. */
export function plainWaitMsOf(records: StepRecords): number {
  return UNPROMPTED_GRACE_MS + ((records.get(PLAIN_WAIT_NAME)?.value as number | undefined) ?? 0);
}

/** How a `send` or `request` differs from its record in its recipient, or an `ask` in its subject. Null if it does not. */
export function changeOfTarget(operation: Operation, records: StepRecords): string | null {
  const { recipient, subject } = operation.behaviour;
  const target = recipient ?? subject;
  if (target === undefined) return null;
  const noted = (records.get(targetName(operation))?.value as string | undefined) ?? target;
  if (noted === target) return null;
  return recipient === undefined
    ? 'has opened its vote with another type or other data'
    : `went to ${noted}, and now goes to ${recipient}`;
}

/** The work that began after a failure which a repair has forgotten, and before that step had its new outcome. The code may now go another way. */
export function redirectedIn(
  entries: readonly RecordedWork[],
  { history, parts }: ReplayedScope,
): Set<RecordedWork> {
  const { attempt, records } = parts;
  const repairs: { readonly from: number; readonly to: number }[] = [];
  for (const [noteName, { kind, value }] of attempt.saved) {
    if (kind !== recordKinds.part || !noteName.startsWith(FAILURE_PREFIX)) continue;
    const note = value as FailureNote;
    const to = records.get(records.nameOf(note))?.journal?.order ?? Infinity;
    if (to !== note.order) repairs.push({ from: note.order, to });
  }
  const redirected = new Set<RecordedWork>();
  for (const entry of entries) {
    const { after, cause } = entry;
    // Without a note, only the work that the failure has led to shows the repair.
    const followsOrphan = history.isOrphan(entry) || (cause !== undefined && redirected.has(cause));
    if (followsOrphan || repairs.some(({ from, to }) => from <= after && after < to)) redirected.add(entry);
  }
  return redirected;
}

function targetName({ kind, name, use }: Operation): string {
  return `${name} (${kind === 'ask' ? 'subject' : 'recipient'}${use === 1 ? '' : ` ${use}`})`;
}
