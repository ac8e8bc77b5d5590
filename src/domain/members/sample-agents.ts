/**
 * The sample agents of `conclave up` give up each type, each seat and the votes without a panel that another agent has offered. The leader
 * records that in their profiles, so it takes effect before the other agent's first request, and lasts when that agent restarts.
 */
import type { DecisionContext } from '../base/decision.ts';
import type { CededWork, Profile } from '../base/events.ts';
import { isPresent, type Member } from '../base/state.ts';
import { NO_VOTE } from '../formats/agent-features.ts';

/** The label of a sample agent. */
export const SAMPLE_LABEL = 'conclave-sample';

const nothing: CededWork = { types: [], seats: [], votes: false };

export function isSample({ labels }: Profile): boolean {
  return Object.hasOwn(labels, SAMPLE_LABEL);
}

export function decideCededWork(context: DecisionContext): void {
  const { state } = context;
  const members = [...state.members.values()].filter(isPresent);
  const offers = members.map((member) => offerOf(context, member));
  for (const { id, profile } of members.filter((each) => isSample(each.profile))) {
    const before = profile.ceded ?? nothing;
    const types = profile.handles.filter((type) =>
      offers.some((each) => each.types.includes(type) || each.types.includes('*')),
    );
    const seats = profile.capabilities.filter((seat) => offers.some((each) => each.seats.includes(seat)));
    const votes = offers.some((each) => each.votes);
    if (types.length === 0 && seats.length === before.seats.length && votes === before.votes) continue;
    context.mayBreak?.();
    const ceded = { types: [...before.types, ...types], seats, votes };
    context.emit({ type: 'member.updated', id, profile: withCeded(profile, ceded) });
  }
}

/** A sample agent passes on what it has given up, so that one which starts later does not take it back. Only a heartbeat shows a voter. */
function offerOf({ featuresOf }: DecisionContext, member: Member): CededWork {
  const { handles, capabilities, ceded = nothing } = member.profile;
  if (isSample(member.profile)) return ceded;
  const features = featuresOf?.(member) ?? [NO_VOTE];
  return {
    types: handles,
    seats: features.includes('panels') ? capabilities : [],
    votes: !features.includes(NO_VOTE),
  };
}

/** Keeps the order of the fields, by which profiles are compared. */
export function withCeded(whole: Profile, ceded: CededWork | undefined): Profile {
  if (ceded === undefined) return whole;
  const { retired, ...profile } = whole;
  const isKept = (type: string): boolean => !ceded.types.includes(type);
  return {
    ...profile,
    handles: profile.handles.filter(isKept),
    ...(profile.types !== undefined && { types: profile.types.filter(({ type }) => isKept(type)) }),
    ceded,
    ...(retired === true && { retired }),
  };
}
