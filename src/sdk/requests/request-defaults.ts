/**
 * Client settings that fill in fields omitted from a submission or proposal. They travel with the request, so they apply whichever
 * agent leads. Fields that remain unset take the leader's defaults.
 */
import { given, isRecord } from '../../domain/base/fields.ts';
import type { GivenSettings } from '../../domain/settings/settings.ts';
import { checkObject } from '../../wire/validation/unknown-name.ts';
import type { PanelInput, PeopleInput, ProposalInput } from '../tasks/proposal.ts';
import type { TaskInput } from '../tasks/task.ts';
import { checkApproval } from '../tasks/type-approval.ts';

export type RequestDefaults = Pick<
  GivenSettings,
  'maxRetries' | 'quorum' | 'proposalTimeoutMs' | 'requestWindowMs'
>;

/** `at` precedes the field in an error. Throws `INVALID`. */
export function taskWith(defaults: RequestDefaults, task: TaskInput, at = ''): TaskInput {
  // An untyped caller can pass anything. Validation rejects it later and reports its index.
  if (!isRecord(task)) return task;
  const { maxRetries } = defaults;
  const { approval } = task;
  if (maxRetries === undefined && approval === undefined && task.constructor === Object) return task;
  checkApproval(approval, `${at}approval`);
  return {
    // The mark lets the default of the task's type win over the setting.
    ...(maxRetries !== undefined &&
      task.maxRetries === undefined && { maxRetries, defaultsMark: 'settings' }),
    ...given(task),
    type: task.type,
    ...(!isRecord(approval) ? {} : { approval: { ...votingOf(defaults, approval), ...given(approval) } }),
  };
}

export function proposalWith(defaults: RequestDefaults, proposal: ProposalInput): ProposalInput {
  checkObject(proposal, 'proposal');
  return { ...votingOf(defaults, proposal), ...given(proposal), type: proposal.type };
}

/** `quorum` applies only if all agents vote. `proposalTimeoutMs` does not apply if people vote: their default is one day. */
function votingOf(
  { quorum, proposalTimeoutMs }: RequestDefaults,
  { people, teams, agents, panel }: PeopleInput & PanelInput = {},
): Pick<ProposalInput, 'quorum' | 'timeoutMs'> {
  const hasPeople = (people ?? teams) !== undefined;
  const hasFleet = panel === undefined && (!hasPeople || agents === true);
  return {
    ...(quorum === undefined || !hasFleet ? {} : { quorum }),
    ...(proposalTimeoutMs === undefined || hasPeople ? {} : { timeoutMs: proposalTimeoutMs }),
  };
}
