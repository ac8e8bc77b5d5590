/** Finds the records that events changed, and those linked to them. A checker needs to examine only these. */
import { tasksRemovedBy } from '../../../src/domain/archive/moved-tasks.ts';
import { memberOf, taskOf, type LedgerEvent } from '../../../src/domain/base/events.ts';
import { proposalOf } from '../../../src/domain/fleet/event-table.ts';
import type { AgentId, ProposalId, TaskId } from '../../../src/domain/base/ids.ts';
import { partsOfKey, type FleetState } from '../../../src/domain/base/state.ts';
import type { Touched } from '../../../src/domain/base/feature.ts';

/** `state` is the state after the events. */
export function touchedBy(events: readonly LedgerEvent[], state: FleetState): Touched {
  const touched = { tasks: new Set<TaskId>(), members: new Set<AgentId>(), proposals: new Set<ProposalId>() };
  for (const event of events) {
    // The state no longer shows the agent of a task that is changed and dropped in one entry.
    const isForgotten = tasksRemovedBy(event).some((id) => touched.tasks.has(id));
    if (isForgotten) for (const id of state.members.keys()) touched.members.add(id);
    note(event, touched);
  }
  for (const id of touched.members) {
    for (const held of state.members.get(id)?.held ?? []) touched.tasks.add(held);
  }
  for (const id of touched.proposals) {
    const task = state.proposals.get(id)?.spec.task ?? null;
    if (task !== null) touched.tasks.add(task);
  }
  for (const id of touched.tasks) {
    const task = state.tasks.get(id);
    const proposal = task?.spec.proposal ?? null;
    if (proposal !== null) touched.proposals.add(proposal);
    for (const { agent } of task?.attempts ?? []) touched.members.add(agent);
  }
  return touched;
}

function note(
  event: LedgerEvent,
  { tasks, members, proposals }: { tasks: Set<TaskId>; members: Set<AgentId>; proposals: Set<ProposalId> },
): void {
  const [task, member, proposal] = [taskOf(event), memberOf(event), proposalOf(event)];
  if (task !== null) tasks.add(task);
  if (member !== null) members.add(member);
  if (proposal !== null) proposals.add(proposal);
  if (event.type === 'member.joined') for (const key of event.survived ?? []) tasks.add(partsOfKey(key).id);
  else if (event.type === 'archive.recalled' && event.row.kind === 'run') tasks.add(event.row.id);
  else if (event.type === 'tasks.dropped' || event.type === 'archive.written')
    for (const id of event.ids) tasks.add(id);
  else if (event.type === 'proposals.dropped') for (const id of event.ids) proposals.add(id);
}
