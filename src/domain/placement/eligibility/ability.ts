/** Which tasks an agent can take, given its profile and the largest message it can receive. */
import { getOrMake } from '../../../lib/get-or-make.ts';
import {
  versionIn,
  versionsKeyOf,
  type AnnouncedVersions,
  type VersionsOf,
  FIRST_VERSION,
} from '../../versions/versions.ts';
import { holdingKeyOf, type Holding, type HoldingOf } from '../../capacity/holding.ts';
import type { Profile } from '../../base/events.ts';
import type { MaxPayloadOf } from './message-size.ts';
import { isPresent, type FleetState, type Member } from '../../base/state.ts';
import type { Requirement } from './requirement.ts';
import type { AgentFeature, FeaturesOf } from '../../formats/agent-features.ts';

/** The properties of an agent that determine which tasks it can take. */
export interface Ability {
  /** Task types that it handles; `*`: every type. */
  readonly handles: ReadonlySet<string>;
  /** The types of the failure hooks that it has announced, if any. */
  readonly hookTypes?: readonly string[] | undefined;
  /** The names of the sources that it has announced, if any. */
  readonly sources?: readonly string[] | undefined;
  readonly capabilities: ReadonlySet<string>;
  readonly isRetired?: boolean;
  /** The `max_payload` of its NATS server. Absent if there is no known limit. */
  readonly maxPayload?: number;
  /** The features that it announced. Absent if they are unknown, and all are assumed. */
  readonly features?: readonly string[] | undefined;
  /** The versions that it announced. Absent if they are unknown, and any is assumed. */
  readonly versions?: AnnouncedVersions | undefined;
  /** Present while it holds too many results. That passes, so it is no part of `canTake`: see `isHeldBack`. */
  readonly holding?: Holding | undefined;
  /** The agents that have this ability. If absent, the caller checks `Requirement.agent` itself. */
  readonly agents?: ReadonlySet<string>;
}

/** Equal for profiles that have the same handlers and capabilities, and are both retired or both not. */
export function abilityKeyOf({
  handles,
  capabilities,
  retired,
  failureHooks = [],
  sources = [],
}: Profile): string {
  const hooks = failureHooks.map(({ type }) => `>${type}`).join('');
  const sourceNames = sources.map(({ name }) => `<${name}`).join('');
  return `${handles.join(' ')}${hooks}${sourceNames}|${capabilities.join(' ')}${retired === true ? '|retired' : ''}`;
}

export function abilityOf({ handles, capabilities, retired, failureHooks, sources }: Profile): Ability {
  return {
    handles: new Set(handles),
    hookTypes: failureHooks?.map(({ hookType }) => hookType),
    sources: sources?.map(({ name }) => name),
    capabilities: new Set(capabilities),
    isRetired: retired === true,
  };
}

/** Reads what members announce in their heartbeats. Without a function, or before the first heartbeat, nothing is ruled out. */
export interface Announcements {
  readonly maxPayloadOf?: MaxPayloadOf | undefined;
  readonly featuresOf?: FeaturesOf | undefined;
  readonly versionsOf?: VersionsOf | undefined;
  readonly holdingOf?: HoldingOf | undefined;
}

export type Announced = Pick<Ability, 'maxPayload' | 'features' | 'versions' | 'holding'>;

export function announcedBy(
  member: Member,
  { maxPayloadOf, featuresOf, versionsOf, holdingOf }: Announcements,
): Announced {
  return {
    maxPayload: maxPayloadOf?.(member) ?? Infinity,
    features: featuresOf?.(member) ?? undefined,
    versions: versionsOf?.(member) ?? undefined,
    holding: holdingOf?.(member),
  };
}

/** Equal for agents that can take the same tasks. */
export function classKeyOf(profile: Profile, { maxPayload, features, versions, holding }: Announced): string {
  return `${abilityKeyOf(profile)}|${maxPayload}|${features?.join(' ') ?? '*'}|${versionsKeyOf(versions)}|${holdingKeyOf(holding)}`;
}

export interface PresentAbility extends Ability {
  readonly agents: Set<string>;
  readonly incarnations: Set<string>;
}

/** The distinct abilities of the present members. Fleets have many agents but few kinds of agent. */
export function presentAbilities(
  { members }: FleetState,
  announcements: Announcements = {},
): PresentAbility[] {
  const abilities = new Map<string, PresentAbility>();
  for (const member of members.values()) {
    if (!isPresent(member)) continue;
    const announced = announcedBy(member, announcements);
    const { agents, incarnations } = getOrMake(abilities, classKeyOf(member.profile, announced), () => ({
      ...abilityOf(member.profile),
      ...announced,
      agents: new Set<string>(),
      incarnations: new Set<string>(),
    }));
    agents.add(member.id);
    incarnations.add(member.incarnation);
  }
  return [...abilities.values()];
}

export function canHandle(ability: Ability, { type, isHook, source }: Requirement): boolean {
  if (source !== undefined) return ability.sources?.includes(source) === true;
  if (isHook === true) return ability.hookTypes?.includes(type) === true;
  return ability.handles.has(type) || ability.handles.has('*');
}

export function canTake(ability: Ability, requirement: Requirement): boolean {
  return (
    isQualified(ability, requirement) &&
    (requirement.maxPayload ?? 0) <= (ability.maxPayload ?? Infinity) &&
    missingFeatures(ability, requirement).length === 0 &&
    hasVersion(ability, requirement) &&
    (ability.isRetired !== true || mayNeedRetired(requirement))
  );
}

/** Whether a retired agent can ever get such a task. `retirement.ts` says when it does. */
export function mayNeedRetired({ agent, isOffer, continuesVersion }: Requirement): boolean {
  return agent !== undefined || isOffer === true || continuesVersion === true;
}

/** Whether the agent takes no such task for now, because of the results that it holds. */
export function isHeldBack(
  { holding }: Pick<Ability, 'holding'>,
  { type, features, isCold }: Requirement,
): boolean {
  if (holding?.types.includes(type) !== true) return false;
  const hasStreamData = isCold === true || features?.includes('largeValues') === true;
  return holding.isFull || !hasStreamData;
}

/** False if the task is for an agent that does not have this ability. */
function isAddressed({ agents }: Ability, { agent }: Requirement): boolean {
  return agent === undefined || agents?.has(agent) !== false;
}

/** It has the handler and the capabilities, whatever the task's size. */
export function isQualified(ability: Ability, requirement: Requirement): boolean {
  return (
    isAddressed(ability, requirement) &&
    canHandle(ability, requirement) &&
    missingOf(ability, requirement).length === 0
  );
}

/** The required capabilities that the agent lacks, in the task's order. */
export function missingOf({ capabilities }: Ability, requirement: Requirement): readonly string[] {
  return requirement.capabilities.filter((each) => !capabilities.has(each));
}

/** The required features that the agent has not announced. An agent that names the task's type in `handles` can receive that name. */
export function missingFeatures(
  { features, handles }: Ability,
  requirement: Requirement,
): readonly AgentFeature[] {
  if (features === undefined || requirement.features === undefined) return [];
  return requirement.features.filter(
    (each) => !features.includes(each) && !(each === 'wideNames' && handles.has(requirement.type)),
  );
}

/** An agent that announces no versions may take what no version above the first has run. */
export function hasVersion({ versions }: Pick<Ability, 'versions'>, requirement: Requirement): boolean {
  const { type, version, needsAnnounced, source = type, sourceVersion } = requirement;
  if (versions === undefined) return true;
  if (sourceVersion !== undefined && versionIn(versions, source) < sourceVersion) return false;
  if (version === undefined) return true;
  return versions === 'none' ? needsAnnounced !== true : versionIn(versions, type) >= version;
}

export type Lack =
  | { readonly kind: 'handler' }
  /** The task is for one agent, which is away or cannot take it. */
  | { readonly kind: 'agent'; readonly agent: string }
  | { readonly kind: 'capability'; readonly capability: string }
  /** Qualified agents are present, but their servers take at most `maxPayload` bytes. */
  | { readonly kind: 'size'; readonly maxPayload: number }
  /** Qualified agents are present, but have not announced these features. */
  | { readonly kind: 'feature'; readonly features: readonly AgentFeature[] }
  /** Qualified agents are present, but have at most version `highest`. That is null if none announces a version. */
  | { readonly kind: 'version'; readonly needed: number; readonly highest: number | null }
  /** Only retired agents could run it, and it is not for them. */
  | { readonly kind: 'retired' }
  /** Each part of the requirement is met by some agent, but no agent meets all of it. */
  | { readonly kind: 'together' };

/** What is missing for a task with this requirement, or null if one of the abilities meets it. */
export function lackOf(requirement: Requirement, abilities: Iterable<Ability>): Lack | null {
  let isHandled = false;
  let hasRetired = false;
  let maxPayload = -1;
  let features: readonly AgentFeature[] = [];
  let missing = requirement.capabilities;
  const tooOld: Ability[] = [];
  for (const ability of abilities) {
    if (canTake(ability, requirement)) return null;
    if (ability.isRetired === true && canTake({ ...ability, isRetired: false }, requirement)) {
      hasRetired = true;
      continue;
    }
    if (isQualified(ability, requirement) && !hasVersion(ability, requirement)) tooOld.push(ability);
    else if (isQualified(ability, requirement)) {
      features = missingFeatures(ability, requirement);
      if (features.length === 0) maxPayload = Math.max(maxPayload, ability.maxPayload ?? 0);
    }
    isHandled ||= canHandle(ability, requirement);
    missing = missing.filter((each) => !ability.capabilities.has(each));
  }
  if (hasRetired) return { kind: 'retired' };
  if (maxPayload >= 0) return { kind: 'size', maxPayload };
  if (tooOld.length > 0) return versionLackOf(requirement, tooOld);
  if (features.length > 0) return { kind: 'feature', features };
  if (requirement.agent !== undefined) return { kind: 'agent', agent: requirement.agent };
  const [capability] = missing;
  if (capability !== undefined) return { kind: 'capability', capability };
  return { kind: isHandled ? 'together' : 'handler' };
}

function versionLackOf({ type, version = FIRST_VERSION }: Requirement, tooOld: readonly Ability[]): Lack {
  const announced = tooOld.flatMap(({ versions }) => (versions === 'none' ? [] : versionIn(versions, type)));
  return {
    kind: 'version',
    needed: version,
    highest: announced.length === 0 ? null : Math.max(...announced),
  };
}

export function tooLargeText(requirement: Requirement, maxPayload: number): string {
  return (
    `a max_payload of ${requirement.maxPayload ?? 0} bytes, and the NATS servers of the capable agents take at most ` +
    `${maxPayload}: raise it there, or start an agent on another server`
  );
}
