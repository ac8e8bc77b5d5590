/** What the fleet knows of a type, and how that follows the members. */
import { present } from '../../lib/assert.ts';
import type { TypeDigest } from '../base/events.ts';
import { isInService, isPresent, type FleetState, type Member } from '../base/state.ts';
import { TYPES_KEPT, type HeldAnnouncement, type KnownType } from './types-model.ts';
import type { AnnouncedType } from './announced-type.ts';

type Types = Pick<FleetState, 'types'>;

/** Undefined if the type is not known. */
export function currentAnnouncement({ types }: Types, type: string): HeldAnnouncement | undefined {
  return types.get(type)?.announcements.at(-1);
}

export function findAnnouncement(
  { types }: Types,
  { type, digest }: TypeDigest,
): HeldAnnouncement | undefined {
  return types.get(type)?.announcements.find((each) => each.digest === digest);
}

export function announcedBy(state: Types, { profile }: Member, type: string): AnnouncedType | undefined {
  const digest = profile.types?.find((each) => each.type === type);
  return digest && findAnnouncement(state, digest)?.definition;
}

export function hasHolders({ announcements }: KnownType): boolean {
  return announcements.some(({ holders }) => holders > 0);
}

/** What a member adds to the counts of announcements. */
export interface HeldTypes {
  readonly digests: readonly TypeDigest[];
  readonly isInService: boolean;
}

export function heldTypesOf(member: Member | undefined): HeldTypes | null {
  if (member?.profile.types === undefined || !isPresent(member)) return null;
  return { digests: member.profile.types, isInService: isInService(member) };
}

/** Call after any event of a member, with what it held before and holds now. */
export function reviewTypes(state: FleetState, before: HeldTypes | null, after: HeldTypes | null): void {
  if (before?.digests === after?.digests && before?.isInService === after?.isInService) return;
  // Adding comes first, so that an announcement which the member keeps never looks new.
  if (after !== null) count(state, after, 1);
  if (before !== null) count(state, before, -1);
  for (const { type } of [...(before?.digests ?? []), ...(after?.digests ?? [])]) chooseCurrent(state, type);
  forgetUnusedTypes(state);
}

/** An announcement that enters service moves to the end, and so wins over others of its version. */
function count({ types }: FleetState, ofMember: HeldTypes, change: 1 | -1): void {
  for (const { type, digest } of ofMember.digests) {
    const { announcements } = present(types.get(type), 'type ', type);
    const index = announcements.findIndex((each) => each.digest === digest);
    const held = present(announcements[index], 'announcement of type ', type);
    const inService = held.inService + (ofMember.isInService ? change : 0);
    const counted = { ...held, holders: held.holders + change, inService };
    const enters = held.inService === 0 && inService > 0;
    types.set(type, {
      type,
      announcements: enters
        ? [...announcements.toSpliced(index, 1), counted]
        : announcements.with(index, counted),
    });
  }
}

function chooseCurrent({ types }: FleetState, type: string): void {
  const { announcements } = present(types.get(type), 'type ', type);
  let highest: HeldAnnouncement | undefined;
  for (const each of announcements)
    if (each.inService > 0 && each.definition.version >= (highest?.definition.version ?? 0)) highest = each;
  const current = highest ?? present(announcements.at(-1), 'announcement of type ', type);
  const others = announcements.filter((each) => each !== current && each.holders > 0);
  types.set(type, { type, announcements: [...others, current] });
}

function forgetUnusedTypes({ types, counts }: FleetState): void {
  for (const known of types.values()) {
    if (types.size <= TYPES_KEPT) return;
    if (!hasHolders(known) && !counts.tasksByType.has(known.type)) types.delete(known.type);
  }
}
