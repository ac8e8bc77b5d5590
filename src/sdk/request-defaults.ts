/**
 * Settings that travel with a request: what a submit or a proposal does not say is taken from the settings that its
 * caller was given, so that they hold whoever leads. Those that were not given are left to the leader.
 */
import { given, isRecord } from '../domain/model/fields.ts';
import type { GivenSettings } from '../domain/settings/settings.ts';
import { checkObject } from '../wire/unknown-name.ts';
import type { PeopleInput, ProposalInput } from './proposal.ts';
import type { TaskInput } from './task.ts';

export type RequestDefaults = Pick<
  GivenSettings,
  'maxRetries' | 'quorum' | 'proposalTimeoutMs' | 'requestWindowMs'
>;

export function taskWith(defaults: RequestDefaults, task: TaskInput): TaskInput {
  // A program without types can give anything: it is refused by its place in the list.
  if (!isRecord(task)) return task;
  const { maxRetries } = defaults;
  const { approval } = task;
  if (maxRetries === undefined && approval === undefined && task.constructor === Object) return task;
  return {
    ...(maxRetries === undefined ? {} : { maxRetries }),
    ...given(task),
    type: task.type,
    ...(!isRecord(approval) ? {} : { approval: { ...votingOf(defaults, approval), ...given(approval) } }),
  };
}

export function proposalWith(defaults: RequestDefaults, proposal: ProposalInput): ProposalInput {
  checkObject(proposal, 'proposal');
  return { ...votingOf(defaults, proposal), ...given(proposal), type: proposal.type };
}

/** These are of the fleet's votes: people alone have no quorum, and they have a day, not what agents need. */
function votingOf(
  { quorum, proposalTimeoutMs }: RequestDefaults,
  { people, agents }: PeopleInput = {},
): Pick<ProposalInput, 'quorum' | 'timeoutMs'> {
  const hasFleet = people === undefined || agents === true;
  return {
    ...(quorum === undefined || !hasFleet ? {} : { quorum }),
    ...(proposalTimeoutMs === undefined || people !== undefined ? {} : { timeoutMs: proposalTimeoutMs }),
  };
}
