/** Restores the whole text of the values that a report has as edits, so that they pass the same checks as any other. A large value stays an edit. */
import { errorOf, invalidField } from '../../../domain/base/errors.ts';
import type { Task } from '../../../domain/base/state.ts';
import { SAVED_VALUE_BYTES_MAX } from '../../../domain/base/workflow-bounds.ts';
import {
  isLargeValue,
  isStub,
  textIn,
  type LargeValue,
  type Stub,
} from '../../../domain/base/stored-value.ts';
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import { machineStateOf, resolved, type BaseTexts } from '../../../domain/cold/bases.ts';
import { isWorthKeeping, withEdit } from '../../../domain/values/base-edits.ts';
import { isWorthKeepingLarge, withLargeEdit } from '../../../domain/values/large-edits.ts';
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { unusableEdit, type ValueEdit, type ValueEdits } from '../../../domain/reports/edits.ts';
import { edited, type TextEdit } from '../../../lib/text-edit.ts';
import type { Format } from '../../../wire/encoding/codec.ts';
import { storedFrom } from '../../../wire/encoding/json-text.ts';
import { hasLoneSurrogate } from '../../../lib/cut-text.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';

export interface EditedChanges {
  readonly changes: Changes;
  readonly edits: ValueEdits;
}

interface EditOptions {
  readonly format: Format;
  readonly entryBytesMax: number;
  /** Those that the leader has read for the task's attempt. A new leader has none, and asks for the whole value. */
  readonly bases: BaseTexts;
  /** Whether the leader takes an edit that turns the first of these large values into the second. */
  readonly admitsLarge: (before: LargeValue, after: LargeValue) => boolean;
}

type SentEdit = NonNullable<NonNullable<Changes['values']>[number]['edit']>;

/**
 * Null if there are no edits. Throws `INVALID`, or `CONFLICT` if one does not apply. A whole text must fit into `entryBytesMax`, because a
 * recall puts it into one entry, and a page into one message.
 */
export function readEdits(
  sent: Changes,
  task: Task | undefined,
  { format, entryBytesMax, bases, admitsLarge }: EditOptions,
): EditedChanges | null {
  if (sent.values?.some(({ edit }) => edit !== undefined) !== true) return null;
  const edits = new Map<string, ValueEdit>();
  const values = sent.values.map(({ edit, ...item }, i) => {
    const { name, value: text } = item;
    edits.delete(name);
    if (edit === undefined) return item;
    if (format !== 'columns' || typeof text !== 'string' || item.valueUpload !== undefined)
      throw invalidField(`changes.values.${i}.edit`, 'needs the encoding columns, and text as its value');
    if (edit.large !== undefined) {
      const state = task && item.kind === recordKinds.machine ? machineStateOf(task) : undefined;
      const large =
        state?.name === name && isLargeValue(state.value) ? editOfLarge(state.value, text, edit) : null;
      if (large === null || !admitsLarge(large.before, large.after)) throw errorOf(unusableEdit.problem);
      edits.set(name, large);
      return { ...item, value: 'null' };
    }
    const stored = task?.durable?.saved.get(name)?.value;
    const before = stored === undefined ? undefined : textIn(resolved(stored, bases));
    if (before === undefined || before.length !== edit.length) throw errorOf(unusableEdit.problem);
    const checked = { text, copies: edit.copies };
    const value = edited(before, checked, SAVED_VALUE_BYTES_MAX);
    // Every replica must get exactly the text that has been checked.
    if (
      value === null ||
      Buffer.byteLength(value) > entryBytesMax ||
      hasLoneSurrogate(text) ||
      hasLoneSurrogate(value) ||
      storedFrom(value, format) !== value
    )
      throw errorOf(unusableEdit.problem);
    const logged = isStub(stored) ? editOfBase(stored, checked, value) : { ...checked, before };
    if (logged !== null) edits.set(name, logged);
    return { ...item, value };
  });
  return { changes: { ...sent, values }, edits };
}

/** Null if the whole text is to be uploaded. The hashes show that the agent has edited this very text, which the leader need not read. */
function editOfLarge(
  before: LargeValue,
  text: string,
  { length, copies, large }: SentEdit,
): (ValueEdit & Readonly<Record<'before' | 'after', LargeValue>>) | null {
  // The state is this text already, as when a report is repeated after a lost answer.
  if (large?.hash === before.hash) return { text: '', copies: [0, 0, before.bytes], before, after: before };
  if (large?.before !== before.hash || length !== before.bytes) return null;
  if (/[\u0100-\uffff]/.test(text) || hasLoneSurrogate(large.preview)) return null;
  const after = withLargeEdit(before, { text, copies }, large);
  return after !== null && isWorthKeepingLarge(after) ? { text, copies, before, after } : null;
}

/** Null if the whole text is to be logged. The combined edit is stored as text too, so it must not split a surrogate pair. */
function editOfBase(before: Stub, edit: TextEdit, value: string): ValueEdit | null {
  const after = withEdit(before, edit, valueBytes(value));
  if (!isWorthKeeping(after) || hasLoneSurrogate(after.edit?.text ?? '')) return null;
  return { ...edit, before, bytes: after.bytes };
}
