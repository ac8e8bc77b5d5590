/** Restores the whole text of the values that a report has as edits, so that they pass the same checks as any other. */
import { errorOf, invalidField } from '../../../domain/base/errors.ts';
import type { Task } from '../../../domain/base/state.ts';
import { SAVED_VALUE_BYTES_MAX } from '../../../domain/base/workflow-bounds.ts';
import { textIn } from '../../../domain/base/stored-value.ts';
import { unusableEdit, type ValueEdit, type ValueEdits } from '../../../domain/reports/edits.ts';
import { edited } from '../../../lib/text-edit.ts';
import type { Format } from '../../../wire/encoding/codec.ts';
import { storedFrom } from '../../../wire/encoding/json-text.ts';
import { hasLoneSurrogate } from '../../../wire/encoding/plain.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';

export interface EditedChanges {
  readonly changes: Changes;
  readonly edits: ValueEdits;
}

/**
 * Null if there are no edits. Throws `INVALID`, or `CONFLICT` if one does not apply. A whole text must fit into `entryBytesMax`, because a
 * recall puts it into one entry, and a page into one message.
 */
export function readEdits(
  sent: Changes,
  task: Task | undefined,
  format: Format,
  entryBytesMax: number,
): EditedChanges | null {
  if (sent.values?.some(({ edit }) => edit !== undefined) !== true) return null;
  const edits = new Map<string, ValueEdit>();
  const values = sent.values.map(({ edit, ...item }, i) => {
    const { name, value: text } = item;
    edits.delete(name);
    if (edit === undefined) return item;
    if (format !== 'columns' || typeof text !== 'string' || item.valueUpload !== undefined)
      throw invalidField(`changes.values.${i}.edit`, 'needs the encoding columns, and text as its value');
    const before = textIn(task?.durable?.saved.get(name)?.value);
    if (before === undefined || before.length !== edit.length) throw errorOf(unusableEdit.problem);
    const checked = { before, text, copies: edit.copies };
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
    edits.set(name, checked);
    return { ...item, value };
  });
  return { changes: { ...sent, values }, edits };
}
