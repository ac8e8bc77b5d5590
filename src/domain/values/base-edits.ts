/** Edits of a machine's state whose text is in a base (`cold/bases.ts`). Successive edits are combined into one, so `apply` needs no text. */
import { composed, COPIES_MAX, type TextEdit } from '../../lib/text-edit.ts';
import { stub, type Stub } from '../base/stored-value.ts';
import { valueBytes } from '../base/value-bytes.ts';

/** Stretches of the base in one edit. Combining takes time in proportion. */
const STRETCHES_MAX = 4 * COPIES_MAX;

/** The stub of a state after a further edit, without reading its base. `bytes` is the size of the new text. */
export function withEdit({ segment, edit: earlier }: Stub, next: TextEdit, bytes: number): Stub {
  const { text, copies } = earlier === undefined ? next : composed(earlier, next);
  return stub({ segment, bytes, edit: { text, copies, count: (earlier?.count ?? 0) + 1 } });
}

/** Otherwise the whole text goes into the ledger, and the task gets a new base when it next goes cold. */
export function isWorthKeeping({ edit, bytes }: Stub): boolean {
  return (edit?.copies.length ?? 0) <= 3 * STRETCHES_MAX && 2 * valueBytes(edit) <= bytes;
}
