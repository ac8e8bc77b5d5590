/** Readers keep the ids of events as cursors, so the events after a restore must not get the ids of those that it has discarded. */
import { introducedIn } from '../../migrations/old-formats.ts';
import type { FleetState } from '../base/state.ts';

/** The record of the restore from which new ids derive. In an earlier format, processes of different releases would disagree on them. */
export function renumberingRestore({
  format,
  restores,
}: FleetState): FleetState['restores'][number] | undefined {
  return format >= introducedIn.renumberedEvents ? restores.at(-1) : undefined;
}
