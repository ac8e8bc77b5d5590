/**
 * The fleet's ledger format, and how it is raised during a rolling upgrade.
 *
 * The format is part of the replicated state. Until it is raised, the leader writes only entries and snapshots that every
 * release of the current format reads without loss. So anything that changes replay is an addition in `format-table.ts`, and must
 * compare `state.format` with `formatFor` of that addition. See docs/guides/upgrade.md.
 */
import { namesAndRest } from '../../lib/name-list.ts';
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import { ConclaveError } from '../base/errors.ts';
import type { LedgerEvent } from '../base/events.ts';
import { isPresent, type FleetState, type Member } from '../base/state.ts';
import { FORMAT_FLOOR, FORMAT_LATEST, FORMAT_UNKNOWN, type NamedFormat } from '../base/format-table.ts';
import type { Settings } from '../settings/settings.ts';

/** The highest format that a process with this `formatMax` setting announces and writes. */
export function supportedFormat({ formatMax }: { readonly formatMax: number }): number {
  return Math.min(formatMax, FORMAT_LATEST);
}

/**
 * What a term-start adds to a ledger in this state. A new fleet starts in the newest format that its first leader allows. An old one
 * is raised to the floor without negotiation, and no further, so that the previous release can still read it.
 */
export function firstFormatEvents(state: FleetState, settings: Settings): LedgerEvent[] {
  const format = state.sequence === 0 ? supportedFormat(settings) : FORMAT_FLOOR;
  return state.format < format ? [{ type: 'format.raised', format }] : [];
}

/** Electable members whose announced format is below `format`, in the given order. Dead and departed members do not count. */
export function membersBelow(
  members: Iterable<Member>,
  format: number,
  announced: (member: Member) => number,
): Member[] {
  return [...members].filter(
    (member) => member.profile.electable && isPresent(member) && announced(member) < format,
  );
}

/** Reason why the leader cannot raise the fleet to `format` now, or null. */
export function obstacleTo(context: DecisionContext, format: number): string | null {
  const { state, settings, announcedFormat = () => null } = context;
  if (supportedFormat(settings) < format) return `the leader's setting formatMax is ${settings.formatMax}`;
  // A member that has not been heard may be old.
  const below = membersBelow(
    state.members.values(),
    format,
    (member) => announcedFormat(member) ?? FORMAT_UNKNOWN,
  );
  const ids = below.map(({ id }) => id).filter((id) => id !== state.leader?.id);
  if (ids.length === 0) return null;
  return `these electable agents run an older release or have a lower formatMax: ${namesAndRest(ids)}`;
}

/** The highest format that the fleet is in, or could be raised to now. */
export function reachableFormat(context: DecisionContext): number {
  const { format } = context.state;
  return format < FORMAT_LATEST && obstacleTo(context, FORMAT_LATEST) === null ? FORMAT_LATEST : format;
}

/**
 * Call before deciding a request that needs `format`. Raises the fleet at once if every electable member allows it, and otherwise
 * returns `CONFLICT`. `feature` names what was requested.
 */
export function requireFormat(
  context: DecisionContext,
  format: NamedFormat,
  feature: string,
): Refusal | null {
  const current = context.state.format;
  if (current >= format) return null;
  const obstacle = obstacleTo(context, format);
  if (obstacle !== null)
    return refused(
      'CONFLICT',
      `${feature} needs ledger format ${format}, and the fleet is at ${current}: ${obstacle}`,
    );
  context.emit({ type: 'format.raised', format });
  return null;
}

/** The stored data is intact, but this release is too old to read it. */
export class NewerFormat extends ConclaveError {
  /** `what`: the entry or snapshot. */
  constructor(what: string) {
    super('LEDGER_BROKEN', `${what} was written by a newer release: upgrade this process`);
  }
}
