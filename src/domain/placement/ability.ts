/** Which tasks an agent can take, given its profile and the largest message it can receive. */
import type { Profile } from '../model/events.ts';
import type { MaxPayloadOf } from './message-size.ts';
import { isPresent, type FleetState } from '../model/state.ts';
import type { Requirement } from './waiting.ts';

/** The properties of an agent that determine which tasks it can take. */
export interface Ability {
  /** Task types that it handles; `*`: every type. */
  readonly handles: ReadonlySet<string>;
  readonly capabilities: ReadonlySet<string>;
  /** The `max_payload` of its NATS server. Absent if there is no known limit. */
  readonly maxPayload?: number;
}

/** Equal for profiles that have the same handlers and capabilities. */
export function abilityKeyOf({ handles, capabilities }: Profile): string {
  return `${handles.join(' ')}|${capabilities.join(' ')}`;
}

export function abilityOf({ handles, capabilities }: Profile): Ability {
  return { handles: new Set(handles), capabilities: new Set(capabilities) };
}

/** The distinct abilities of the present members. Fleets have many agents but few kinds of agent. */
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

/** The required capabilities that the agent lacks, in the task's order. */
export function missingOf({ capabilities }: Ability, requirement: Requirement): readonly string[] {
  return requirement.capabilities.filter((each) => !capabilities.has(each));
}
