/** `save`: a checkpoint that the handler manages itself. It has no end in the history, since nothing is replayed from it. */
import { SAVED_VALUE_BYTES_MAX } from '../../domain/base/workflow-bounds.ts';
import { packed } from '../../wire/encoding/packed.ts';
import { plain } from '../../wire/encoding/plain.ts';
import type { Journal } from './journal.ts';

/** The names that each attempt has saved under. */
const overwritten = new WeakMap<Journal, Set<string>>();

export async function save(journal: Journal, name: string, given: unknown): Promise<void> {
  const refusal = journal.claimForSave(name);
  if (refusal !== null) return refusal;
  const value = plain(given ?? null, { field: `value ${name}`, bytesMax: 4 * SAVED_VALUE_BYTES_MAX });
  const names = overwritten.get(journal) ?? new Set<string>();
  // A handler that runs again from the top would otherwise write everything again.
  if (!names.has(name) && packed(value) === journal.attempt.saved.get(name)?.stored) return undefined;
  overwritten.set(journal, names.add(name));
  const entry = journal.recorder.checkpoint(journal.delivered);
  return journal.commit({ values: [{ name, value, ...entry }] });
}
