/** Gives the children, starts, messages and votes of a report their submitter. The leader does this, so no agent can name another. */
import type { ProposalSpec } from '../base/proposal.ts';
import type { FleetState, Task } from '../base/state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { submitterBytes, withSubmitter, type Submitter } from '../base/submitter.ts';
import { isActorWith } from '../base/task-kind.ts';
import { senderAfter } from '../workflows/last-sender.ts';
import { callOf } from './carried-changes.ts';
import type { TaskChanges } from './changes.ts';

type Cause = Parameters<typeof callOf>[1];
type Effects = Cause &
  Readonly<Partial<Record<'children' | 'starts' | 'sends' | 'votes', readonly object[]>>>;

/** Call before any of the changes is emitted, since they may remove the call that has caused them. */
export function withSubmitters(task: Task, changes: TaskChanges): TaskChanges {
  const { children, starts, sends, votes } = changes;
  if (children.length + sends.length + votes.length === 0 && starts === undefined) return changes;
  const submitter = submitterOf(task, changes);
  if (submitter === undefined) return changes;
  const submitted = (each: (typeof children)[number]): typeof each => ({
    ...each,
    task: withSubmitter(each.task, submitter),
  });
  return {
    ...changes,
    children: children.map(submitted),
    ...(starts && { starts: starts.map(submitted) }),
    sends: sends.map((each) => withSubmitter(each, submitter)),
    votes: votes.map((each) => ({ ...each, proposal: withSubmitter(each.proposal, submitter) })),
  };
}

/** What a vote records of the task that asks. Call before the messages that the changes have read are removed. */
export function askerOf(
  state: FleetState,
  task: Task,
  changes: Cause,
): Pick<ProposalSpec, 'asker' | 'sender'> {
  const { id, type } = task.spec;
  const sender = isActorWith(task, changes) ? undefined : senderAfter(state, task, changes.read)?.name;
  return { asker: { id, type }, ...(sender !== undefined && { sender }) };
}

/** Upper bound of what `withSubmitters` and a vote's `sender` add to an entry. A child's approval has a copy, and so has the task that a message starts. */
export function inheritedSubmitterBytes(state: FleetState, task: Task, changes: Effects): number {
  const { children = [], starts = [], sends = [], votes = [] } = changes;
  const count = children.length + starts.length + sends.length + votes.length;
  const sender = votes.length === 0 ? undefined : askerOf(state, task, changes).sender;
  const senderBytes = sender === undefined ? 0 : valueBytes({ sender });
  return 2 * count * submitterBytes(submitterOf(task, changes)) + votes.length * senderBytes;
}

/** A method never falls back to its actor's submitter, who is another caller. */
function submitterOf(task: Task, changes: Cause): Submitter | undefined {
  const call = callOf(task, changes);
  if (call !== undefined) return call.submitter;
  return isActorWith(task, changes) ? undefined : task.spec.submitter;
}
