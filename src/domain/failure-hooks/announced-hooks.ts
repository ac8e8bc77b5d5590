/** Which failure hooks the agents have, and what follows from that for the fleet and for a retried task. */
import type { AgentId, TaskId } from '../base/ids.ts';
import type { Profile } from '../base/events.ts';
import { isInService, type FleetState, type Member } from '../base/state.ts';

/** Beyond this many, the oldest types that have neither tasks nor agents are forgotten. Changing it needs a new ledger format. */
const HOOKED_TYPES_KEPT = 1_000;

function hasHook({ profile }: Member, type: string): boolean {
  return profile.failureHooks?.some((each) => each.type === type) === true;
}

/** `absent`: no agent in service names the type, which says nothing about its code. */
export function hookAmongAgents({ members }: FleetState, type: string): 'announced' | 'lacking' | 'absent' {
  let isNamed = false;
  for (const member of members.values()) {
    if (!isInService(member)) continue;
    if (hasHook(member, type)) return 'announced';
    isNamed ||= member.profile.handles.includes(type);
  }
  return isNamed ? 'lacking' : 'absent';
}

/** Call after any event of this member. `before` is the profile that it had, if any. */
export function reviewFailureHooks(state: FleetState, id: AgentId, before: Profile | undefined): void {
  const { failureHooks, members } = state;
  const member = members.get(id);
  if (member !== undefined && isInService(member))
    for (const hook of member.profile.failureHooks ?? []) failureHooks.set(hook.type, hook);
  if (failureHooks.size === 0) return;
  for (const type of new Set([...(before?.handles ?? []), ...(member?.profile.handles ?? [])]))
    if (failureHooks.has(type) && hookAmongAgents(state, type) === 'lacking') failureHooks.delete(type);
  forgetUnusedTypes(state);
}

function forgetUnusedTypes(state: FleetState): void {
  const { failureHooks, counts } = state;
  for (const type of failureHooks.keys()) {
    if (failureHooks.size <= HOOKED_TYPES_KEPT) return;
    if (!counts.tasksByType.has(type) && hookAmongAgents(state, type) === 'absent') failureHooks.delete(type);
  }
}

/**
 * Whether a retried task must not run yet, because its hook could still record "failed" after the task has recorded "shipped". It does
 * not wait for a hook that no agent would run.
 */
export function waitsForHook(
  state: FleetState,
  { id, type }: { readonly id: TaskId; readonly type: string },
): boolean {
  if (!state.dueHooks.has(id) && !state.openHooks.has(id)) return false;
  if (hookAmongAgents(state, type) === 'announced') return true;
  // An agent that has been retired still finishes its attempts.
  const { hooks = [] } = state.openHooks.get(id) ?? {};
  return [...state.members.values()].some(({ held }) => hooks.some((hook) => held.has(hook)));
}
