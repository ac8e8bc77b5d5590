/** Which tasks an agent could take, by its profile and the size of message that reaches it: SPEC T3. */
import type { Profile } from '../model/events.ts';
import type { MaxPayloadOf } from './message-size.ts';
import { isPresent, type FleetState } from '../model/state.ts';
import type { Requirement } from './waiting.ts';

/** What of a profile decides it. */
export interface Ability {
  /** Task types that it handles; `*`: every type. */
  readonly handles: ReadonlySet<string>;
  readonly capabilities: ReadonlySet<string>;
  /** Of its NATS server. Absent if it is not known to limit anything. */
  readonly maxPayload?: number;
}

/** Equal exactly for profiles that can take the same tasks by the same words. */
export function abilityKeyOf({ handles, capabilities }: Profile): string {
  return `${handles.join(' ')}|${capabilities.join(' ')}`;
}

export function abilityOf({ handles, capabilities }: Profile): Ability {
  return { handles: new Set(handles), capabilities: new Set(capabilities) };
}

/** What the present members can do, each ability once: fleets have many agents and few kinds of them. */
export function presentAbilities({ members }: FleetState, maxPayloadOf?: MaxPayloadOf): Ability[] {
  const abilities = new Map<string, Ability>();
  for (const member of members.values()) {
    if (!isPresent(member)) continue;
    const maxPayload = maxPayloadOf?.(member) ?? Infinity;
    const key = `${abilityKeyOf(member.profile)}|${maxPayload}`;
    if (!abilities.has(key)) abilities.set(key, { ...abilityOf(member.profile), maxPayload });
  }
  return [...abilities.values()];
}

export function canHandle(ability: Ability, type: string): boolean {
  return ability.handles.has(type) || ability.handles.has('*');
}

export function canTake(ability: Ability, requirement: Requirement): boolean {
  return (
    isQualified(ability, requirement) && (requirement.maxPayload ?? 0) <= (ability.maxPayload ?? Infinity)
  );
}

/** It has the handler and the capabilities, whatever the task's size. */
export function isQualified(ability: Ability, requirement: Requirement): boolean {
  return canHandle(ability, requirement.type) && missingOf(ability, requirement).length === 0;
}

/** Capabilities that a task asks for and the agent has not, as the task lists them. */
export function missingOf({ capabilities }: Ability, requirement: Requirement): readonly string[] {
  return requirement.capabilities.filter((each) => !capabilities.has(each));
}
