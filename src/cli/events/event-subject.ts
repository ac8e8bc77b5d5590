/** Which of the ledger's events are about one task, agent or proposal. */
import { memberOf, taskOf, type Entry, type LedgerEvent } from '../../domain/base/events.ts';
import { proposalOf } from '../../domain/fleet/event-table.ts';

/** The task, agent or proposal to follow through the ledger. */
export interface Subject {
  readonly kind: 'task' | 'agent' | 'proposal';
  readonly id: string;
}

/** The entry's leader counts only for `term.*` events; otherwise every event would be about the leader. */
export function isAbout(event: LedgerEvent, entry: Entry, { kind, id }: Subject): boolean {
  switch (kind) {
    case 'task':
      return isAboutTask(event, id);
    case 'proposal':
      return isAboutProposal(event, id);
    case 'agent': {
      if (event.type.startsWith('term.')) return entry.leader === id;
      if (event.type === 'ballot.cast') return event.voter === id;
      return memberOf(event) === id || ('agent' in event && event.agent === id);
    }
  }
}

function isAboutTask(event: LedgerEvent, id: string): boolean {
  if (event.type === 'proposal.opened') return event.proposal.task === id;
  if (event.type === 'tasks.dropped') return event.ids.some((each) => each === id);
  return (
    taskOf(event) === id ||
    ((event.type === 'attempt.released' || event.type === 'attempt.wrote') && event.id === id)
  );
}

function isAboutProposal(event: LedgerEvent, id: string): boolean {
  if (event.type === 'task.submitted') return event.task.proposal === id;
  if (event.type === 'proposals.dropped') return event.ids.some((each) => each === id);
  return proposalOf(event) === id;
}
