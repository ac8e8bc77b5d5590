/** What a choice looks at of an agent that has room, and which agent comes first. */
import type { AgentId } from '../model/ids.ts';
import { currentAttempt, usedSlots, type FleetState, type Member } from '../model/state.ts';

export interface Room {
  readonly key: AgentId;
  readonly load: number;
  /** When it was last given something: among equal loads the one who waits longest is next. */
  readonly turn: number;
}

/** A room as a task sees it that must run alone. */
export interface QuietRoom extends Room {
  /** Whoever has its slot is alone there. */
  readonly hasOneSlot: boolean;
  readonly used: number;
  readonly busySince: number;
}

export function isRoomier(a: Room, b: Room): boolean {
  if (a.load !== b.load) return a.load < b.load;
  return a.turn === b.turn ? a.key < b.key : a.turn < b.turn;
}

/** First who is empty, then who will be soonest: what has run for long is likely to go on for long. */
export function isQuieter(a: QuietRoom, b: QuietRoom): boolean {
  if (a.used === 0 || b.used === 0) {
    if (a.used !== b.used) return a.used === 0;
    return a.hasOneSlot === b.hasOneSlot ? isRoomier(a, b) : a.hasOneSlot;
  }
  if (a.busySince !== b.busySince) return a.busySince > b.busySince;
  return a.used === b.used ? isRoomier(a, b) : a.used < b.used;
}

/** Ledger time of the oldest assignment that it still has; 0 if a handler there goes on although its attempt is over. */
export function busySince({ tasks }: FleetState, member: Member): number {
  const [oldest] = member.held;
  const task = oldest === undefined ? undefined : tasks.get(oldest);
  if (member.lingering.size > 0 || task === undefined) return 0;
  return currentAttempt(task)?.assignedAt ?? 0;
}

export function quietRoomOf(state: FleetState, member: Member, room: Room): QuietRoom {
  const hasOneSlot = member.profile.slots === 1;
  return { ...room, hasOneSlot, used: usedSlots(member), busySince: busySince(state, member) };
}
