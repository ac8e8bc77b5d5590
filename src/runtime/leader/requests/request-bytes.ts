/**
 * Upper bounds of the space that a request takes in an entry. The message length is not a bound: in a message, adjacent tasks
 * share their strings, and the electorate is not listed.
 */
import { bytesInEntry } from '../../../domain/base/sizes.ts';
import type { ProposalRequest } from '../../../domain/votes/proposal-request.ts';
import type { TaskRequest } from '../../../domain/tasks/decide-tasks.ts';
import type { FleetState, Member } from '../../../domain/base/state.ts';
import { isUploaded, type JsonText, type RequestValue } from '../../../domain/base/stored-value.ts';
import { encode } from '../../../wire/encoding/codec.ts';
import { uploadedBytes } from '../../../domain/values/references.ts';
import { submitterBytes, type Submitter } from '../../../domain/base/submitter.ts';

/** A payload or result, as text or as an upload. */
export function bytesOfValue(stored: RequestValue): number {
  return isUploaded(stored) ? uploadedBytes(stored) : Buffer.byteLength(stored satisfies JsonText);
}

/** Includes approvals. Excludes the `bytesInEntry.event` that the committer adds for each task. */
export function bytesOfTasks(
  tasks: readonly TaskRequest[],
  state: FleetState,
  submitter?: Submitter,
): number {
  let bytes = 0;
  const approvals: ProposalRequest[] = [];
  for (const task of tasks) {
    const { type, payload, target, traceparent = '', idempotencyKey, approval, options } = task;
    bytes += bytesInEntry.task + type.length + bytesOfValue(payload) + traceparent.length;
    for (const name of task.requiredCapabilities) bytes += 2 + name.length;
    if (target !== null) bytes += Buffer.byteLength(target);
    if (idempotencyKey !== null) bytes += bytesInEntry.key + Buffer.byteLength(idempotencyKey);
    if (options !== undefined) bytes += Buffer.byteLength(JSON.stringify({ options }));
    if (approval !== null) approvals.push(approval);
  }
  bytes += (tasks.length + approvals.length) * submitterBytes(submitter);
  return approvals.length === 0 ? bytes : bytes + bytesOfProposals(approvals, state);
}

export function bytesOfProposals(
  proposals: readonly ProposalRequest[],
  { members, keptPlaces }: FleetState,
): number {
  const alive = [...members.values()].filter(({ status }) => status === 'alive');
  const fleetBytes = bytesOfVoters(alive.map(({ id }) => id)) + keptPlaces.size * bytesInEntry.namedVoter;
  let bytes = 0;
  for (const proposal of proposals) {
    bytes += bytesInEntry.proposal + encode(proposal, 'msgpack').length;
    if (proposal.hasFleet) bytes += fleetBytes + bytesOfVoters(proposal.voters);
  }
  return bytes;
}

/** When a member that was declared dead rejoins, the entry lists the attempts that it held. */
export function bytesOfSurvivors(member: Member | undefined): number {
  return (member?.lost.size ?? 0) * bytesInEntry.attempt;
}

function bytesOfVoters(names: readonly string[]): number {
  return names.reduce((sum, name) => sum + bytesInEntry.voter + name.length, 0);
}
