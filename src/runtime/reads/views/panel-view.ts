/** The fields of a proposal's view that tell of its panel or electorate. */
import { given } from '../../../domain/base/fields.ts';
import type { Proposal } from '../../../domain/base/proposal.ts';
import { winningChoice } from '../../../domain/votes/panel.ts';
import type { ProposalView } from '../../../wire/views/views.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { SEAT_NEEDS_AGENT, seatsWithoutOwnAgent } from '../../../domain/votes/empty-seats.ts';
import { votesOf } from '../../../domain/votes/quorum.ts';

function errorsOf({ seatErrors = [] }: Proposal) {
  return new Map(seatErrors.map(({ seat, ...error }) => [seat, error]));
}

export function electorateFields(proposal: Proposal): Pick<ProposalView, 'electorate' | 'awaitsElectorate'> {
  const { electorate, awaitsElectorate } = proposal.spec;
  const errors = errorsOf(proposal);
  return {
    electorate: electorate.map(({ id, weight, isKept }) => ({
      id,
      weight: votesOf(weight),
      ...given({ isKept, error: errors.get(id) }),
    })),
    ...given({ awaitsElectorate }),
  };
}

export function panelFields(proposal: Proposal): Pick<ProposalView, 'panel' | 'choice'> {
  const { spec, ballots } = proposal;
  if (spec.panel === undefined) return {};
  const errors = errorsOf(proposal);
  const seats = spec.panel.seats.map((seat) => {
    const { agent = null, decision = null, choice } = ballots.get(seat) ?? {};
    return { seat, agent, decision, ...given({ choice }), error: errors.get(seat) ?? null };
  });
  const panel = { ...spec.panel, seats, ...given({ distinct: spec.distinct }) };
  return { panel, ...given({ choice: winningChoice(proposal) }) };
}

export function withEmptySeats(state: FleetState, proposal: Proposal, view: ProposalView): ProposalView {
  const empty = seatsWithoutOwnAgent(state, proposal);
  if (view.panel === undefined || empty.length === 0) return view;
  const seats = view.panel.seats.map((each) =>
    empty.includes(each.seat) ? { ...each, whyEmpty: SEAT_NEEDS_AGENT } : each,
  );
  return { ...view, panel: { ...view.panel, seats } };
}
