/** Names and keys that an earlier release refuses. Most need format 3, because a 0.2.0 leader could not deliver work that has them. */
import { isIdName } from '../../lib/parse/name.ts';
import { featureForValue } from './agent-features.ts';
import { hasReservedKey, reservedKeys } from '../../lib/reserved-keys.ts';
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import { formatFor, type NamedFormat } from '../base/format-table.ts';
import type { Profile, ProposalSpec } from '../base/events.ts';
import type { AgentId } from '../base/ids.ts';
import type { ProposalOptions } from '../base/proposal.ts';
import { requirementOfOptions } from '../base/proposal-fields.ts';
import type { DecidedValue } from '../base/stored-value.ts';
import { obstacleTo, requireFormat } from './format.ts';

const RESERVED_KEY = 'a key named constructor, prototype or __proto__';

type ProposalInput = Pick<ProposalSpec, 'type' | 'proposer' | 'people' | 'data'> &
  ProposalOptions & {
    readonly voters: readonly string[];
  };

interface TaskInput {
  readonly type: string;
  readonly payload: DecidedValue;
  readonly requiredCapabilities: readonly string[];
  readonly approval: ProposalInput | null;
}

/** Each `require…` function raises the format if the request needs it, or returns the refusal. Call it as the last check. */
export function requireFormatOfTasks(context: DecisionContext, tasks: readonly TaskInput[]): Refusal | null {
  if (context.state.format >= formatFor.wideNames) return null;
  for (const { type, payload, requiredCapabilities, approval } of tasks) {
    const wide =
      wideName([type, ...requiredCapabilities]) ??
      (featureForValue(payload) === 'anyKeys' ? RESERVED_KEY : null) ??
      (approval === null ? null : wideInProposal(approval));
    if (wide !== null) return requireFormat(context, formatFor.wideNames, wide);
  }
  return null;
}

export function requireFormatOfProposal(context: DecisionContext, proposal: ProposalInput): Refusal | null {
  const wide = context.state.format >= formatFor.wideNames ? null : wideInProposal(proposal);
  return wide === null ? null : requireFormat(context, formatFor.wideNames, wide);
}

/** An earlier leader would ignore an option, such as a panel. One of release 0.3.0 refuses the ballot of a person with `|` in the name, such as `auth0|abc123`. */
export function requireFormatOfVoters(
  context: DecisionContext,
  proposals: readonly (Pick<ProposalInput, 'voters' | 'people'> & ProposalOptions)[],
): Refusal | null {
  const required = requirementOfOptions(proposals);
  // Every option is newer than the wide names, so its format covers those too.
  if (required !== null) return requireFormat(context, required.format, required.what);
  if (context.state.format >= formatFor.wideVoterNames) return null;
  const names = proposals.flatMap(({ voters, people }) => [...voters, ...(people?.names ?? [])]);
  const wide = names.find((name) => name.includes('|'));
  return wide === undefined ? null : requireFormat(context, formatFor.wideVoterNames, `the name \`${wide}\``);
}

export function requireFormatOfName(context: DecisionContext, name: string): Refusal | null {
  const wide = wideName([name]);
  return wide === null ? null : requireFormat(context, formatFor.wideNames, wide);
}

export function requireFormatOfProfile(
  context: DecisionContext,
  id: AgentId,
  profile: Profile,
): Refusal | null {
  if (profile.retired === true)
    return requireFormatToJoin(context, id, formatFor.retiredAgents, 'a retired agent');
  if (profile.sources !== undefined) {
    const refusal = requireFormatToJoin(context, id, formatFor.sources, 'a source');
    // If the format cannot be raised, the agent joins without its sources.
    if (refusal?.problem.code !== 'CONFLICT') return refusal;
  }
  if (profile.failureHooks !== undefined) {
    const refusal = requireFormatToJoin(context, id, formatFor.failureHooks, 'onFailure');
    // If the format cannot be raised, the agent joins without its hooks.
    if (refusal?.problem.code !== 'CONFLICT') return refusal;
  }
  if (context.state.format >= formatFor.wideNames) return null;
  const labels = Object.keys(profile.labels);
  const wide =
    wideName([...profile.handles.filter((type) => type !== '*'), ...profile.capabilities, ...labels]) ??
    (labels.some((key) => reservedKeys.has(key)) ? RESERVED_KEY : null);
  return wide === null ? null : requireFormatToJoin(context, id, formatFor.wideNames, wide);
}

/** The profile as a ledger in this format can store it. */
export function storableProfile(profile: Profile, format: number): Profile {
  const { failureHooks: _, sources, ...withoutHooks } = profile;
  if (format < formatFor.failureHooks) return withoutHooks;
  if (sources === undefined || format >= formatFor.sourceOrigins) return profile;
  return { ...profile, sources: sources.map(({ code: _code, ...source }) => source) };
}

/**
 * A refused join ends the agent. So if the only obstacles are members that have not been heard yet, as after a restart of the whole
 * fleet, the refusal is one that the agent retries.
 */
function requireFormatToJoin(
  context: DecisionContext,
  id: AgentId,
  format: NamedFormat,
  feature: string,
): Refusal | null {
  if (context.state.format >= format) return null;
  // The joining process replaces whichever process announced a format under its id.
  const assuming = (unheard: number | null): DecisionContext => ({
    ...context,
    announcedFormat: (member) => (member.id === id ? format : (context.announcedFormat?.(member) ?? unheard)),
  });
  if (obstacleTo(assuming(null), format) !== null && obstacleTo(assuming(format), format) === null)
    return refused(
      'TIMEOUT',
      `${feature} needs ledger format ${format}, and some electable agents have not been heard yet`,
    );
  return requireFormat(assuming(null), format, feature);
}

function wideInProposal({ type, proposer, voters, people, data }: ProposalInput): string | null {
  return (
    wideName([type, proposer, ...voters, ...(people?.names ?? [])]) ??
    (hasReservedKey(JSON.stringify(data)) ? RESERVED_KEY : null)
  );
}

function wideName(names: readonly string[]): string | null {
  const wide = names.find((name) => !isIdName(name));
  return wide === undefined ? null : `the name \`${wide}\``;
}
