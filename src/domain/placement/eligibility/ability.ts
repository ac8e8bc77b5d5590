/** What an agent offers: all that the rules of eligibility (`rules.ts`) may read of it. */
import { getOrMake } from '../../../lib/get-or-make.ts';
import { hasSameFields, valueKey } from '../../../lib/value-key.ts';
import { fullRolesOf } from '../../base/actor-tasks.ts';
import { isPresent, type FleetState, type Member } from '../../base/state.ts';
import type { HoldingOf } from '../../capacity/holding.ts';
import type { FeaturesOf } from '../../formats/agent-features.ts';
import { codeIn, type VersionsOf } from '../../versions/versions.ts';
import type { MaxPayloadOf } from './message-size.ts';

/** Reads what members announce in their heartbeats. Without a function, nothing is ruled out. */
export interface Announcements {
  readonly maxPayloadOf?: MaxPayloadOf | undefined;
  readonly featuresOf?: FeaturesOf | undefined;
  readonly versionsOf?: VersionsOf | undefined;
  readonly holdingOf?: HoldingOf | undefined;
}

/** The type `Ability` and its key both follow from this object, so a new field is written only here. */
function readAbility(member: Member, { maxPayloadOf, featuresOf, versionsOf, holdingOf }: Announcements) {
  const { handles, failureHooks, sources, types, capabilities, retired, pools } = member.profile;
  const features = featuresOf?.(member);
  const maxPayload = maxPayloadOf?.(member);
  return {
    /** Task types. `*` stands for every type. */
    handles,
    failureHooks,
    sources,
    types,
    /** No rule reads it. Agents of one class must sort their types into the same pools. */
    pools,
    capabilities,
    isRetired: retired === true,
    /** The roles in statecharts of which it runs as many as it can. */
    fullRoles: fullRolesOf(member),
    /** No heartbeat of this process has arrived, so the fields below are unknown, and rule nothing out. */
    isUnheard: features === null || maxPayload === null,
    /** The `max_payload` of its NATS server. */
    maxPayload: maxPayload ?? Infinity,
    features: features ?? undefined,
    versions: versionsOf?.(member) ?? undefined,
    /** Present while it holds too many results for the value stream. */
    holding: holdingOf?.(member),
  };
}

export interface Ability extends Readonly<ReturnType<typeof readAbility>> {
  /** Equal for agents that can take the same tasks. */
  readonly key: string;
  /** The agents that have this ability. If absent, the caller checks `Requirement.agent` itself. */
  readonly agents?: ReadonlySet<string>;
}

/** An ability is read after every task and changes rarely, so its key is computed only if a field has been replaced. */
const latestAbilities = new WeakMap<Member, Ability>();

export function abilityOf(member: Member, announcements: Announcements): Ability {
  const fields = readAbility(member, announcements);
  const latest = latestAbilities.get(member);
  if (latest !== undefined && hasSameFields(fields, latest)) return latest;
  const ability = { ...fields, key: valueKey(fields) };
  latestAbilities.set(member, ability);
  return ability;
}

/** Differs between agents that announce another version, statechart or schema for the type. */
export function codeOf({ versions, types }: Ability, type: string): string {
  return `${codeIn(versions, type)}:${types?.find((each) => each.type === type)?.digest ?? ''}`;
}

export interface PresentAbility extends Ability {
  readonly agents: Set<string>;
  readonly incarnations: Set<string>;
}

/** The distinct abilities of the present members. Fleets have many agents but few kinds of agent. */
export function presentAbilities({ members }: FleetState, announcements: Announcements): PresentAbility[] {
  const abilities = new Map<string, PresentAbility>();
  for (const member of members.values()) {
    if (!isPresent(member)) continue;
    const ability = abilityOf(member, announcements);
    const { agents, incarnations } = getOrMake(abilities, ability.key, () => ({
      ...ability,
      agents: new Set<string>(),
      incarnations: new Set<string>(),
    }));
    agents.add(member.id);
    incarnations.add(member.incarnation);
  }
  return [...abilities.values()];
}
