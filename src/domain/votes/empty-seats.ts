/** The seats of a distinct panel that stay empty because their agents have other seats. */
import type { FleetState, Proposal } from '../base/state.ts';
import { hasFilledItsSeat, settledByPanel } from './panel.ts';
import { offersSeat } from './seat-holders.ts';

export const SEAT_NEEDS_AGENT =
  'every agent that can fill it has another seat; add an agent, or set distinct: false';

export function seatsWithoutOwnAgent({ members }: FleetState, proposal: Proposal): string[] {
  const { spec, ballots } = proposal;
  const { panel, distinct } = spec;
  if (panel === undefined || distinct !== true || settledByPanel(panel, ballots) !== null) return [];
  return panel.seats.filter((seat) => {
    if (ballots.has(seat)) return false;
    const able = [...members.values()].filter(
      ({ status, profile }) => status === 'alive' && offersSeat(profile, seat),
    );
    return able.length > 0 && able.every(({ id }) => hasFilledItsSeat(proposal, id));
  });
}

/** A clause to append to a sentence about the vote, or nothing. */
export function emptySeatsText(state: FleetState, proposal: Proposal): string {
  const [seat] = seatsWithoutOwnAgent(state, proposal);
  return seat === undefined ? '' : ` (seat ${seat} is empty: ${SEAT_NEEDS_AGENT})`;
}
