/** What the earlier run did next, at the place that the handler's replay has reached. */
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import type { Journal } from '../journal/journal.ts';

/** Whether this attempt has begun the step or wait of this record. */
export function hasBegun({ records, names }: Journal, record: string): boolean {
  const saved = records.get(record);
  return names.usesOf(saved?.kind === recordKinds.failure ? (saved.journal?.of ?? record) : record) > 0;
}

/**
 * The names of the records that the handler has yet to begin, and that followed the latest outcome directly. Steps in a row at the start of a
 * task have no position, so the record that was saved after the last begun one counts too. Work that a deployment added is passed over.
 */
export function recordedNext(journal: Journal): string[] {
  const { records, scopes } = journal;
  const { replay, delivered } = scopes.handler;
  const found = new Set<string>();
  let following: string | undefined;
  for (const name of records.namesIn(null) ?? []) {
    const { isAdded = false, isUnprompted = false } = records.supplemented(name);
    if (hasBegun(journal, name)) {
      if (!isAdded) following = undefined;
    } else if (!isUnprompted) {
      const after = records.get(name)?.journal?.after;
      following ??= name;
      if (after === delivered || after === replay?.position) found.add(name);
    }
  }
  if (following !== undefined) found.add(following);
  return [...found];
}
