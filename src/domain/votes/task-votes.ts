/** Which task a vote is about. */
import { isRecord } from '../base/fields.ts';
import type { TaskId } from '../base/ids.ts';
import { proposingTask, type ProposalSpec } from '../base/proposal.ts';
import type { FleetState } from '../base/state.ts';
import { firstIdOf } from '../workflows/chains.ts';
import { peekInMemory } from '../base/cold-tasks.ts';

/** Returns a test for the approvals and `ask`s of this task, of its successors, and of their descendants. */
export function isVoteOf(state: FleetState, id: TaskId): (spec: ProposalSpec) => boolean {
  const first = firstIdOf(state, id);
  return ({ task, asker, proposer }) => {
    let at = task ?? asker?.id ?? proposingTask(proposer) ?? undefined;
    while (at !== undefined && firstIdOf(state, at) !== first) at = peekInMemory(state, at)?.spec.parent?.id;
    return at !== undefined;
  };
}

/** Returns a test for the votes before this one on the same type of task. Those of `ask` and of clients must also have its own type. */
export function isEarlierThan(vote: ProposalSpec): (spec: ProposalSpec) => boolean {
  const subject = subjectOf(vote);
  return (spec) => spec.id < vote.id && subjectOf(spec) === subject;
}

/** Only the leader sets `task`, and it then writes the data. No type has a space. */
function subjectOf({ task, asker, type, data }: ProposalSpec): string {
  return task !== null && isRecord(data) ? String(data['type']) : `${asker?.type ?? ''} ${type}`;
}
