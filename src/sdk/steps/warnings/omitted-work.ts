/**
 * Finds work of earlier attempts without which a handler has returned. A deployment may have removed that work on purpose, and then
 * the run goes on with what had followed it. So this looks for a run that has taken another path instead, which may have taken many attempts.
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
  return omittedEffect(parts, history) ?? omittedTry(parts);
}

function omittedEffect({ records }: Parts, history: History): string | undefined {
  if (history.unclaimed === 0) return undefined;
  const { entries } = history;
  const reached = entries.filter(isClaimed);
  const hasAdded = reached.some(({ name }) => records.supplemented(name).isAdded === true);
  const furthest = reached.reduce((highest, { order }) => Math.max(highest, order), -Infinity);
  return entries.find(
    (each) => !isClaimed(each) && hasEffect(each.saved.kind) && (hasAdded || each.order > furthest),
  )?.name;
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
