/** Adds a death, or the start or end of an operator's pause, to the state's list of incidents. */
import { truncated } from '../../lib/cut-text.ts';
import type { FleetState } from '../base/state.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { INCIDENTS_MAX, type Incident } from './incidents-model.ts';

const REASON_MAX = 120;

export function keepIncident(
  state: FleetState,
  { type, id, by, reason }: Omit<Incident, 'sequence' | 'at'>,
): void {
  if (state.format < introducedIn.incidents) return;
  const { sequence, at, incidents } = state;
  const dropped = incidents.filter((each) => each.type === type).at(-INCIDENTS_MAX);
  const asked = {
    ...(by === undefined ? {} : { by }),
    ...(reason === undefined ? {} : { reason: truncated(reason, REASON_MAX) }),
  };
  state.incidents = [...incidents.filter((each) => each !== dropped), { sequence, at, type, id, ...asked }];
}
