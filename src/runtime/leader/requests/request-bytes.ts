/**
 * Upper bounds of the space that a request takes in an entry. The message length is not a bound: in a message, adjacent tasks
 * share their strings, and the electorate is not listed.
 */
import type { ProposalRequest } from '../../../domain/votes/decide-proposals.ts';
import type { TaskRequest } from '../../../domain/tasks/decide-tasks.ts';
import type { FleetState, Member } from '../../../domain/base/state.ts';
import { encode } from '../../../wire/encoding/codec.ts';
import { storedBytes } from '../../../wire/encoding/packed.ts';

/** Field names, numbers and the sender's name, on top of `EVENT_BYTES`. */
const TASK_BYTES = 90;
/** Digest and expiry. */
const KEY_BYTES = 80;
/** The proposal's event, with ids and the sender's name. */
const PROPOSAL_BYTES = 220;
/** Excluding the voter's name. */
const VOTER_BYTES = 22;
/** A `work.paused` event with its reason. */
export const DEFERRAL_BYTES = 1_200;
/** The task id and the attempt number. */
const ATTEMPT_BYTES = 34;

/** Includes approvals. Excludes the `EVENT_BYTES` that the committer adds for each task. */
export function bytesOfTasks(tasks: readonly TaskRequest[], state: FleetState): number {
  let bytes = 0;
  const approvals: ProposalRequest[] = [];
  for (const task of tasks) {
    const { type, payload, target, traceparent = '', idempotencyKey, approval, options } = task;
    bytes += TASK_BYTES + type.length + storedBytes(payload as string) + traceparent.length;
    for (const name of task.requiredCapabilities) bytes += 2 + name.length;
    if (target !== null) bytes += storedBytes(target);
    if (idempotencyKey !== null) bytes += KEY_BYTES + storedBytes(idempotencyKey);
    if (options !== undefined) bytes += storedBytes(JSON.stringify({ options }));
    if (approval !== null) approvals.push(approval);
  }
  return approvals.length === 0 ? bytes : bytes + bytesOfProposals(approvals, state);
}

export function bytesOfProposals(proposals: readonly ProposalRequest[], { members }: FleetState): number {
  const alive = [...members.values()].filter(({ status }) => status === 'alive');
  const fleetBytes = bytesOfVoters(alive.map(({ id }) => id));
  let bytes = 0;
  for (const proposal of proposals) {
    bytes += PROPOSAL_BYTES + encode(proposal, 'msgpack').length;
    if (proposal.hasFleet) bytes += fleetBytes + bytesOfVoters(proposal.voters);
  }
  return bytes;
}

/** When a member that was declared dead rejoins, the entry lists the attempts that it held. */
export function bytesOfSurvivors(member: Member | undefined): number {
  return (member?.lost.size ?? 0) * ATTEMPT_BYTES;
}

function bytesOfVoters(names: readonly string[]): number {
  return names.reduce((sum, name) => sum + VOTER_BYTES + name.length, 0);
}
