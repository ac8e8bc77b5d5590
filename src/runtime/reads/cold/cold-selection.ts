/**
 * The cold tasks that a bulk change selects by a filter. Only a cancellation applies to them: they have not ended, and have no failing
 * step. Selecting them may interrupt or throw like `findCold`.
 */
import type { BulkChange } from '../../../domain/tasks/decide-bulk.ts';
import { sparesActors } from '../../../domain/tasks/spared-actors.ts';
import type { Resolved } from '../../../domain/tasks/filters.ts';
import type { AnyBulkMessage } from '../../../wire/messages/tasks.ts';
import type { ColdMatches, FindCold } from './cold-matches.ts';
import type { ColdFilter } from './column-filter.ts';

export interface ColdSelection {
  /** Those that the change applies to. */
  readonly selected: ColdMatches | null;
  /** The matches that it leaves out. */
  readonly skippedActors: number;
  readonly skippedInstances: number;
}

export function coldSelectionOf(
  findCold: FindCold,
  selection: Resolved<Omit<AnyBulkMessage, 'dryRun' | 'key'>>,
  change: BulkChange,
): ColdSelection {
  if (change !== 'cancel' || selection.ids !== undefined)
    return { selected: null, skippedActors: 0, skippedInstances: 0 };
  const find = (only: Partial<ColdFilter>): ColdMatches | null =>
    findCold({ filter: { ...selection, ignoresNames: true, ...only } });
  const [keepsActors, keepsInstances] = [sparesActors(selection), selection.force !== true];
  return {
    selected: find({
      unchangedSince: selection.before,
      ...(keepsActors && { hasActorState: false }),
      ...(keepsInstances && { isSparedInstance: false }),
    }),
    skippedActors: (keepsActors ? find({ hasActorState: true })?.ordinals.count : 0) ?? 0,
    skippedInstances: (keepsInstances ? find({ isSparedInstance: true })?.ordinals.count : 0) ?? 0,
  };
}
