/**
 * Edits of a state that is a large value. The task holds the value that was last uploaded, and keeps all changes since as one edit in
 * memory. The edit counts bytes, so the leader can serve any range of the new text without having the whole of it. To readers, the
 * result is therefore a large value like any other.
 */
import { composed, COPIES_MAX, editedLength, type TextEdit } from '../../lib/text-edit.ts';
import { editedValue, type EditOutcome, type LargeValue } from '../base/stored-value.ts';

/** Every replica combines each further edit with the kept one, which takes time in proportion to these. */
const STRETCHES_MAX = 16 * COPIES_MAX;
const EDIT_BYTES_MAX = 262_144;
/** A state is written again once its edit has this share of its size. So a change costs at most about five times its own size. */
const EDIT_SHARE_MAX = 1 / 4;

/** Null if the edit does not fit the value. */
export function withLargeEdit(before: LargeValue, next: TextEdit, outcome: EditOutcome): LargeValue | null {
  const bytes = editedLength(next, before.bytes);
  if (bytes === null) return null;
  const base = before.edit?.base ?? before;
  if (outcome.hash === base.hash) return base;
  const { text, copies } = before.edit === undefined ? next : composed(before.edit, next);
  const { hash, preview = before.preview } = outcome;
  return editedValue({ hash, bytes, preview }, { base, text, copies });
}

/** Otherwise the agent must upload the whole text. A state that has shrunk gives its space in the stream back that way. */
export function isWorthKeepingLarge({ edit, bytes }: LargeValue): boolean {
  return (
    edit === undefined ||
    (edit.copies.length <= 3 * STRETCHES_MAX &&
      edit.text.length <= Math.min(EDIT_BYTES_MAX, EDIT_SHARE_MAX * bytes) &&
      edit.base.bytes <= 2 * bytes)
  );
}
