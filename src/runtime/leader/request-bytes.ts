/**
 * What a request takes in an entry at the most. The length of its message does not say that: there, neighbours share their texts,
 * and nobody lists who may vote.
 */
import type { ProposalRequest } from '../../domain/votes/decide-proposals.ts';
import type { TaskRequest } from '../../domain/tasks/decide-tasks.ts';
import type { FleetState, Member } from '../../domain/model/state.ts';
import { encode } from '../../wire/codec.ts';
import { storedBytes } from '../../wire/packed.ts';

/** Names of fields, numbers and the sender's name, beyond what any event takes. */
const TASK_BYTES = 90;
/** Digest and expiry. */
const KEY_BYTES = 80;
/** Its event, with ids and the sender's name. */
const PROPOSAL_BYTES = 220;
/** Beside its name. */
const VOTER_BYTES = 22;
/** The id of its task, and its number. */
const ATTEMPT_BYTES = 34;

/** With their approvals, and without what the committer counts for each task's event. */
export function bytesOfTasks(tasks: readonly TaskRequest[], state: FleetState): number {
  let bytes = 0;
  const approvals: ProposalRequest[] = [];
  for (const task of tasks) {
    const { type, payload, target, traceparent = '', idempotencyKey, approval } = task;
    bytes += TASK_BYTES + type.length + storedBytes(payload as string) + traceparent.length;
    for (const name of task.requiredCapabilities) bytes += 2 + name.length;
    if (target !== null) bytes += storedBytes(target);
    if (idempotencyKey !== null) bytes += KEY_BYTES + storedBytes(idempotencyKey);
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

/** When a member that was taken for dead joins again, the entry lists the attempts that it had. */
export function bytesOfSurvivors(member: Member | undefined): number {
  return (member?.lost.size ?? 0) * ATTEMPT_BYTES;
}

function bytesOfVoters(names: readonly string[]): number {
  return names.reduce((sum, name) => sum + VOTER_BYTES + name.length, 0);
}
