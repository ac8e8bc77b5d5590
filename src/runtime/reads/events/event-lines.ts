/**
 * Describes ledger events in short sentences, for the overview, the timeline, the entry views and the command. Tasks and
 * proposals are referred to by name if known, otherwise by id.
 *
 * A line's tone is its severity:
 * - `plain`: routine;
 * - `good`: worth knowing, no action needed;
 * - `warn`: a fault that the fleet handles itself;
 * - `bad`: something is lost, or needs an operator.
 */
import { decisions } from '../../../domain/base/statuses.ts';
import type { MemberEvent } from '../../../domain/members/apply-member.ts';
import { duration } from '../../../lib/duration.ts';
import {
  descriptionOf,
  eventTable,
  isDescribed,
  isAdminEvent,
  type AdminEvent,
} from '../../../domain/fleet/event-table.ts';
import type {
  ElectionCause,
  Entry,
  EventOf,
  HandoverReason,
  LedgerEvent,
  Profile,
} from '../../../domain/base/events.ts';
import { proposingTask } from '../../../domain/base/proposal.ts';
import { idsIn } from '../../../domain/base/id-runs.ts';
import type { ProposalId, TaskId } from '../../../domain/base/ids.ts';
import type { FleetState, Proposal, Term } from '../../../domain/base/state.ts';
import type { LineView } from '../../../wire/views/history.ts';
import {
  askedDetail,
  askedText,
  clipped,
  nameOf,
  taskLine,
  type NamedTask,
  type LineText,
} from './task-lines.ts';
import { localTimeText } from '../../../lib/parse/local-time.ts';
import { counted } from '../../../lib/counted.ts';
import { totalSlots } from '../../../domain/base/slots.ts';
import { votersOf } from '../../../domain/votes/panel.ts';
import { awaitedPeople, countPeople, membersText } from '../../../domain/votes/people.ts';
import { defaultDescription } from '../../../domain/votes/vote-title.ts';
import { namesAndRest } from '../../../lib/name-list.ts';

/** Looks up tasks and proposals in order to name them. */
export interface Names {
  readonly task: (id: TaskId) => NamedTask | undefined;
  readonly proposal: (id: ProposalId) => NamedProposal | undefined;
}

type NamedProposal = Pick<Proposal, 'spec' | 'ballots' | 'peopleBallots'>;

/** Names everything by id. */
export const namesUnknown: Names = { task: () => undefined, proposal: () => undefined };

/** Names from a state to which the event has been applied. Anything dropped since is named by id, unless it is among `deleted`. */
export function namesIn(state: () => FleetState, deleted?: DeletedTasks): Names {
  return {
    task: (id) => state().tasks.get(id) ?? deleted?.get(id),
    proposal: (id) => state().proposals.get(id),
  };
}

export type DeletedTasks = ReadonlyMap<TaskId, NamedTask>;

/** The tasks that these events delete, from a state before them. Undefined if there are none, as in nearly every entry. */
export function deletedBy(events: readonly LedgerEvent[], { tasks }: FleetState): DeletedTasks | undefined {
  let deleted: Map<TaskId, NamedTask> | undefined;
  for (const event of events) {
    const task = event.type === 'erasure.requested' ? tasks.peek(event.id as TaskId) : undefined;
    if (task !== undefined) (deleted ??= new Map()).set(task.spec.id, task);
  }
  return deleted;
}

/** An entry with its sequence. */
export interface Written {
  readonly entry: Pick<Entry, 'at' | 'term' | 'leader'>;
  readonly sequence: number;
}

export function lineOf(event: LedgerEvent, { entry, sequence }: Written, names: Names): LineView {
  return { sequence, at: entry.at, kind: kindOf(event.type), ...textOfEvent(event, entry, names) };
}

/** A line as one sentence. */
export function sentenceOf({ text, detail }: LineView): string {
  return detail === null ? text : `${text}: ${detail}`;
}

/** An event's public name, which for published events is their kind in the event stream. */
export function kindOf(type: LedgerEvent['type']): string {
  return eventTable[type].kind ?? type;
}

function textOfEvent(event: LedgerEvent, entry: Written['entry'], names: Names): LineText {
  if (isAdminEvent(event)) return ordered(event);
  if (isDescribed(event)) return { ...descriptionOf(event), about: null };
  switch (event.type) {
    case 'term.started':
      return elected(event, entry);
    case 'term.handedOver': {
      const about = { kind: 'term', id: String(entry.term) } as const;
      const who = event.by === undefined ? '' : ` by ${event.by}`;
      return {
        tone: 'good',
        text: `${entry.leader} handed over`,
        detail: handoverWords[event.reason] + who,
        about,
      };
    }
    case 'member.joined':
    case 'member.updated':
    case 'member.left':
    case 'member.died':
    case 'member.removed':
    case 'member.forgotten':
      return { ...memberLine(event), about: { kind: 'agent', id: event.id } };
    case 'proposal.opened':
      return { ...opened(event, names), about: { kind: 'proposal', id: event.proposal.id } };
    case 'ballot.cast':
    case 'proposal.decided':
      return {
        ...voteLine(event, names.proposal(event.id), names),
        about: { kind: 'proposal', id: event.id },
      };
    case 'format.raised':
      return ofMany(`ledger upgraded to format ${event.format}`);
    case 'fleet.restored':
      return restored(event);
    case 'request.accepted':
      return ofMany(`request for ${counted(idsIn(event.tasks).length, 'task')} accepted`);
    case 'message.released':
      return ofMany('a delayed message no longer waits');
    case 'tasks.dropped':
      return ofMany(`${counted(event.ids.length, 'ended task')} no longer kept`);
    case 'erasure.requested': {
      const about = { kind: 'task', id: event.id } as const;
      const task = names.task(event.id as TaskId);
      const what = task === undefined ? `task ${event.id}` : nameOf(task.spec);
      return { tone: 'plain', text: `${what} was deleted`, detail: askedDetail(event), about };
    }
    default: {
      const id = event.type === 'task.submitted' ? event.task.id : event.id;
      return { ...taskLine(event, entry.at, names.task(id)), about: { kind: 'task', id } };
    }
  }
}

const causeWords: Readonly<Record<ElectionCause, string>> = {
  start: 'there was no leader',
  'leader.gone': 'the leader disconnected',
  'leader.silent': 'the leader stopped responding',
  'leader.resigned': 'the leader resigned',
  handover: 'the leader handed over',
  trigger: 'an election was requested',
};

const handoverWords: Readonly<Record<HandoverReason, string>> = {
  leave: 'it is leaving the fleet',
  trigger: 'an election was requested',
  cutOff: 'it cannot reach most agents',
  lameDuck: 'its NATS server is shutting down',
  preempt: 'a higher-ranked agent is available',
};

function elected(
  { cause, durationMs, by }: EventOf<'term.started'>,
  { leader, term }: Written['entry'],
): LineText {
  const who = by === undefined ? '' : cause === 'trigger' ? ` by ${by}` : `, requested by ${by}`;
  const detail = `term ${term}, elected in ${duration(durationMs)}: ${causeWords[cause]}${who}`;
  return { tone: 'good', text: `${leader} leads`, detail, about: { kind: 'term', id: String(term) } };
}

/** The line of an election whose entry is not at hand. */
export function termLine({ term, leader, sequence, startedAt: at, cause }: Term): LineView {
  const [text, detail] = [`${leader} leads`, `term ${term}: ${causeWords[cause]}`];
  return {
    sequence,
    at,
    kind: 'leader.elected',
    tone: 'good',
    text,
    detail,
    about: { kind: 'term', id: String(term) },
  };
}

function restored({ restoredAt, backupAt, by }: EventOf<'fleet.restored'>): LineText {
  const who = by === '' ? '' : `requested by ${by}; `;
  const detail = `${who}backup of ${utcText(backupAt)}, restored ${utcText(restoredAt)}`;
  return { tone: 'warn', text: 'the fleet was restored from a backup', detail, about: null };
}

const YEAR_10000 = 253_402_300_800_000;

/** The mark of a restore can be edited, and may then hold a number that is no date. */
function utcText(at: number): string {
  return at >= 0 && at < YEAR_10000 ? localTimeText(at, 'UTC') : String(at);
}

function ordered(event: AdminEvent): LineText {
  const { about, says } = eventTable[event.type];
  return {
    tone: 'good',
    text: `${event.id} ${says}`,
    detail: askedDetail(event),
    about: about === 'member' ? { kind: 'agent', id: event.id } : null,
  };
}

function memberLine(event: Exclude<MemberEvent, AdminEvent>): Omit<LineText, 'about'> {
  const { id } = event;
  switch (event.type) {
    case 'member.joined': {
      const text = event.survived === undefined ? `${id} joined` : `${id} rejoined after being declared dead`;
      return { tone: 'good', text, detail: profileWords(event.profile) };
    }
    case 'member.updated':
      return {
        tone: 'plain',
        text: `${id} updated its profile`,
        detail: profileWords(event.profile) + askedText(event),
      };
    case 'member.left':
      return { tone: 'good', text: `${id} left`, detail: null };
    case 'member.died':
      return { tone: 'bad', text: `${id} is dead`, detail: `it ${event.reason}` };
    case 'member.removed':
      return { tone: 'warn', text: `${id} was removed`, detail: `manually${askedText(event)}` };
    case 'member.forgotten':
      return {
        tone: 'plain',
        text: `${id} was dropped from the list of agents`,
        detail: 'its retention period has passed',
      };
  }
}

function profileWords(profile: Profile): string {
  const { capabilities, handles, priority, electable, retired } = profile;
  const skills =
    capabilities.length > 0 ? capabilities : handles.map((type) => (type === '*' ? 'any task' : type));
  const parts = [
    ...(retired === true ? ['retired'] : []),
    skills.length === 0 ? 'no handlers' : skills.join(', '),
    counted(totalSlots(profile), 'slot'),
    ...(priority === 0 ? [] : [`priority ${priority}`]),
    ...(electable ? [] : ['not electable']),
  ];
  return clipped(parts.join(', '));
}

function opened({ proposal }: EventOf<'proposal.opened'>, names: Names): Omit<LineText, 'about'> {
  const { electorate, quorum, people, panel, distinct } = proposal;
  const id = proposingTask(proposal.proposer);
  const task = id === null ? undefined : names.task(id);
  const proposer = id === null ? proposal.proposer : task === undefined ? 'a task' : nameOf(task.spec);
  const asked = [
    ...(people === null ? [] : [`${deciders(people)} must approve`]),
    ...(panel === undefined ? [] : [`needs ${panel.needs} of ${panel.seats.join(', ')}`]),
    ...(distinct === true ? ['a different agent for each seat'] : []),
    ...(electorate.length === 0 ? [] : [`${counted(electorate.length, 'voter')}, quorum ${quorum}`]),
  ];
  return {
    tone: 'good',
    text: `${proposer} proposes “${titleOf(proposal, names)}”`,
    detail: clipped(asked.join('; ')),
  };
}

/** `ada`, `ada and bob`, `2 of ada, bob, eve` */
function deciders({ names, approvals, teams }: NonNullable<Proposal['spec']['people']>): string {
  if (teams !== undefined) return [...names, membersText(approvals - names.length, teams)].join(' and ');
  const all = names.length === 2 ? names.join(' and ') : names.join(', ');
  return approvals === names.length ? all : `${approvals} of ${all}`;
}

const decisionWords = { approve: 'approves', reject: 'rejects', abstain: 'abstains' } as const;
const outcomeLines = {
  approved: { tone: 'good', word: 'Approved' },
  rejected: { tone: 'good', word: 'Rejected' },
  expired: { tone: 'warn', word: 'Expired' },
  withdrawn: { tone: 'good', word: 'Withdrawn' },
} as const;

function voteLine(
  event: EventOf<'ballot.cast' | 'proposal.decided'>,
  proposal: NamedProposal | undefined,
  names: Names,
): Omit<LineText, 'about'> {
  const title = proposal === undefined ? `proposal ${event.id}` : titleOf(proposal.spec, names);
  if (event.type === 'ballot.cast') {
    const verb =
      event.choice === undefined ? decisionWords[event.decision] : `chooses ${clipped(event.choice)}`;
    const text = `${event.voter} ${verb}${event.seat === undefined ? '' : ` for seat ${event.seat}`}`;
    return {
      tone: 'plain',
      text,
      detail: event.reason === null ? title : `${title}: ${clipped(event.reason)}`,
    };
  }
  const { tone, word } = outcomeLines[event.outcome];
  const { outcome } = event;
  const detail = proposal === undefined ? null : ballotWords(proposal, outcome === 'expired');
  return { tone, text: `${word}: ${title}`, detail, outcome };
}

/** Such as `5 approve, 1 reject`, or null if there is nothing to say. */
function ballotWords({ spec, ballots, peopleBallots }: NamedProposal, namesSilent: boolean): string | null {
  const cast = [...ballots.values(), ...peopleBallots.values()];
  const parts = decisions.flatMap((decision) => {
    const count = cast.filter((ballot) => ballot.decision === decision).length;
    return count === 0 ? [] : [`${count} ${decision}`];
  });
  const people =
    spec.people === null ? [] : awaitedPeople(spec.people, countPeople(spec.people, peopleBallots, spec));
  const silent = [...people, ...votersOf(spec).flatMap(({ id }) => (ballots.has(id) ? [] : id))];
  if (namesSilent && silent.length > 0) parts.push(`no ballot from ${namesAndRest(silent)}`);
  return parts.length === 0 ? null : clipped(parts.join(', '));
}

/** An approval without a description of its own is named after its task. */
function titleOf({ description, type, task: id }: Proposal['spec'], names: Names): string {
  const task = id === null ? undefined : names.task(id);
  if (task !== undefined && description === defaultDescription(task.spec.type))
    return clipped(`may ${nameOf(task.spec)} run?`);
  return clipped(description === '' ? type : description);
}

function ofMany(text: string): LineText {
  return { tone: 'plain', text, detail: null, about: null };
}
