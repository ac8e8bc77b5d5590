/**
 * Finds work of earlier attempts without which a handler has returned. A deployment may have removed it on purpose. But even then its effect
 * stays, and the code that would have completed or undone that effect may be gone too.
 */
import { hasEffect, recordKinds, type TryRecord } from '../../../domain/workflows/step-kinds.ts';
import { isClaimed } from '../journal/divergence.ts';
import type { History } from '../journal/history.ts';
import type { StepNames } from '../journal/names.ts';
import type { StepRecords } from '../journal/records.ts';

interface Parts {
  readonly records: StepRecords;
  readonly names: StepNames;
}

export function omittedStep(parts: Parts, history: History): string | undefined {
  const entries = history.unclaimed === 0 ? [] : history.entries;
  return entries.find((each) => !isClaimed(each) && hasEffect(each.saved.kind))?.name ?? omittedTry(parts);
}

/** A step that was between two tries has no entry in the history, although a try may have had its effect. */
function omittedTry({ records, names }: Parts): string | undefined {
  for (const name of records.namesIn(null) ?? []) {
    const saved = records.get(name);
    if (saved?.kind !== recordKinds.try || names.usesOf(name) > 0) continue;
    if ((saved.value as TryRecord).error !== undefined && records.openUseOf(name, saved) !== null)
      return name;
  }
  return undefined;
}
