/** How ledger events change members. */
import { assert, assertNever, present } from '../../lib/assert.ts';
import { firstEntry } from '../../lib/first-entry.ts';
import { reviewFailureHooks } from '../failure-hooks/announced-hooks.ts';
import type { EventOf, EventType } from '../base/events.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { REFUNDS_MAX } from '../tasks/interruptions.ts';
import { countsAsFailure } from '../tasks/running-alone.ts';
import {
  isEnded,
  listedOrUnlisted,
  partsOfKey,
  UNLISTED_MAX,
  type FleetState,
  type Member,
  type MemberStatus,
} from '../base/state.ts';
import { follow, type Chart } from '../base/transitions.ts';
import { droppedHandlersOf, forgetScopes } from '../limits/lingering.ts';
import { heldTypesOf, reviewTypes } from '../types/known-types.ts';
import { recountPools } from '../base/pool-counts.ts';
import { taskInMemory } from '../base/cold-tasks.ts';

export type MemberEvent = EventOf<Extract<EventType, `member.${string}`>>;

export function applyMember(state: FleetState, event: MemberEvent, chart: Chart): void {
  const known = state.members.get(event.id);
  const what = `member ${event.id}`;
  const before = listedOrUnlisted(state, event.id)?.status ?? chart.initial;
  const status = follow(chart, {}, { what, status: before }, event) as MemberStatus;
  const dropped = droppedHandlersOf(state, known);
  const profileBefore = known?.profile;
  const heldBefore = heldTypesOf(known);
  switch (event.type) {
    case 'member.joined': {
      const { survived = [] } = event;
      for (const key of survived) excuse(state, key);
      state.unlisted.delete(event.id);
      state.members.set(event.id, {
        id: event.id,
        incarnation: event.incarnation,
        profile: event.profile,
        status,
        since: state.at,
        joinedAt: state.at,
        held: new Set(),
        lingering: new Set(survived),
        apart: null,
        lost: new Set(),
        completed: known?.completed ?? 0,
        sharedUntil: 0,
      });
      break;
    }
    case 'member.updated':
      present(known, what).profile = event.profile;
      break;
    case 'member.draining':
    case 'member.resumed':
      change(state, present(known, what), status);
      break;
    case 'member.died':
      state.counts.deaths += 1;
      for (const key of present(known, what).lingering) known?.lost.add(key);
      end(state, present(known, what), status);
      break;
    case 'member.left':
      end(state, present(known, what), status);
      break;
    case 'member.forgotten':
      state.members.delete(event.id);
      if (event.isResumable === true) keepUnlisted(state, present(known, what));
      break;
    case 'member.removed':
      state.members.delete(event.id);
      state.unlisted.delete(event.id);
      state.removed.set(event.incarnation, { id: event.id, expiresAt: event.refusedUntil });
      break;
    default:
      assertNever(event);
  }
  const member = state.members.get(event.id);
  if (member !== undefined) recountPools(state, member);
  forgetScopes(state, event.id, dropped);
  reviewFailureHooks(state, event.id, profileBefore);
  reviewTypes(state, heldBefore, heldTypesOf(member));
}

function keepUnlisted({ unlisted }: FleetState, member: Member): void {
  unlisted.set(member.id, member);
  if (unlisted.size > UNLISTED_MAX) unlisted.delete(present(firstEntry(unlisted), 'the oldest member')[0]);
}

/** Excuses an attempt whose agent was wrongly declared dead. An open task gets its retry back, up to `REFUNDS_MAX` times. */
function excuse(state: FleetState, key: string): void {
  const { id, attempt: number } = partsOfKey(key);
  const task = taskInMemory(state, id);
  const attempt = task?.attempts.find((each) => each.attempt === number);
  if (task === undefined || attempt === undefined) return;
  if (state.format >= introducedIn.interruptions && attempt.loss !== null && attempt.loss !== 'excused')
    task.falseDeaths += 1;
  if (task.falseDeaths > REFUNDS_MAX) return;
  if (countsAsFailure(attempt) && !isEnded(task)) task.failures -= 1;
  if (attempt.loss !== null) attempt.loss = 'excused';
}

function change(state: FleetState, member: Member, status: MemberStatus): void {
  member.status = status;
  member.since = state.at;
}

/** Earlier events must already have ended or released the member's tasks. */
function end(state: FleetState, member: Member, status: MemberStatus): void {
  assert(member.held.size === 0, `member ${member.id} ends with ${member.held.size} tasks`);
  member.lingering.clear();
  change(state, member, status);
}
