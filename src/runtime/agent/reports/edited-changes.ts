/** Sends only what has changed of a suspension's long values. If the leader refuses that for any reason, it gets them whole. */
import { SAVED_VALUE_BYTES_MAX } from '../../../domain/base/workflow-bounds.ts';
import { editOf } from '../../../lib/text-edit.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import type { AgentReport } from './reports.ts';
import type { SavedRecords } from '../workflows/saved-values.ts';

type Value = NonNullable<Changes['values']>[number];

/** For a shorter value, comparing costs more than it saves. */
const EDITED_LENGTH_MIN = 2_048;
const wholeChanges = new WeakMap<Changes, Changes>();

/** `records`: the saved values that the leader has. */
export function withEdits(report: AgentReport, records: SavedRecords): AgentReport {
  if (report.kind !== 'suspended' || report.changes?.values === undefined) return report;
  const whole = report.changes.values;
  const values = whole.map((each) => asEdit(each, records.byName.get(each.name)?.stored));
  if (values.every((each, i) => each === whole[i])) return report;
  const changes = { ...report.changes, values };
  wholeChanges.set(changes, report.changes);
  return { ...report, changes };
}

/** The report as it was before `withEdits`, or null if it has no edits. */
export function withoutEdits(report: AgentReport): AgentReport | null {
  if (report.kind !== 'suspended' || report.changes === undefined) return null;
  const changes = wholeChanges.get(report.changes);
  return changes === undefined ? null : { ...report, changes };
}

function asEdit(item: Value, before: unknown): Value {
  const edit = isEditable(before) && isEditable(item.value) ? editOf(before, item.value) : null;
  if (edit === null) return item;
  return { edit: { length: (before as string).length, copies: edit.copies }, ...item, value: edit.text };
}

/** Whether the value is long, and still one that the leader holds as text. */
function isEditable(stored: unknown): stored is string {
  if (typeof stored !== 'string' || stored.length < EDITED_LENGTH_MIN) return false;
  return 3 * stored.length <= SAVED_VALUE_BYTES_MAX || Buffer.byteLength(stored) <= SAVED_VALUE_BYTES_MAX;
}
