/** The part of `conclave task` for a task that waits: its steps, its descendants as a tree, and its unread messages. */
import {
  childGroupsOf,
  childLabel,
  listedMessages,
  messageLabel,
  notableOf,
  stepsOf,
  valueLine,
  type ChildGroup,
} from '../../domain/workflows/workflow-outline.ts';
import { errorText } from '../../domain/base/error-text.ts';
import { undoLabels } from '../../domain/workflows/undo-states.ts';
import { isRecord } from '../../domain/base/fields.ts';
import type { ExplanationView, TaskView, Workflow } from '../../index.ts';
import { duration, fullDuration } from '../../lib/duration.ts';
import { ago, brief, countsOf, tableOf, type Cell, type Fact } from './output.ts';
import { clipped, type Printable } from './styled.ts';

type Child = Workflow['children'][number];

interface Family {
  readonly workflow: Workflow;
  /** The workflows of the descendants that were looked up, by task id. */
  readonly descendants: ReadonlyMap<string, Workflow>;
}

const STEPS_SHOWN = 50;
const MESSAGES_SHOWN = 10;
const CHILDREN_SHOWN = 10;
const NAME_WIDTH = 40;
const VALUE_WIDTH = 60;
const CONTEXT_WIDTH = 400;

/** One block for each list that is not empty. */
export function workflowText(task: TaskView, family: Family, now: number): Printable[] {
  const { workflow } = family;
  return [
    stepsText(task, workflow, now),
    triesText(workflow, now),
    treeText(family),
    messagesText(task, workflow, now),
  ].filter((block) => block.length > 0);
}

/** The tasks that a task waits for, down to the one that holds it up. */
export function blockerFacts(blockers: NonNullable<ExplanationView['blockers']>): Fact[] {
  return blockers.map((each, index): Fact => {
    const who = `${each.type} ${each.name ?? childLabel(each)} (task ${each.id})`;
    const isLast = index === blockers.length - 1;
    // The text of an actor names its call, and the command that drops it.
    return [
      isLast ? 'held up by' : 'waits for',
      isLast || each.call !== undefined ? `${who}, which ${each.text}` : who,
    ];
  });
}

/** The context and timers in an instance's saved state, or an actor's state. An agent wrote it, so its shape is not trusted. */
export function instanceFacts(state: unknown, { endedAt, waiting }: TaskView, now: number): Fact[] {
  if (!isRecord(state)) return [];
  const { snapshot, timers } = state;
  const pending = (endedAt === null && Array.isArray(timers) ? timers : [])
    .filter(isRecord)
    .flatMap(({ label, at }) =>
      typeof label === 'string' && typeof at === 'number'
        ? `${label}, in ${fullDuration(1_000 * Math.ceil(Math.max(0, at - now) / 1_000))}`
        : [],
    );
  const context = brief(isRecord(snapshot) ? snapshot['context'] : null, CONTEXT_WIDTH);
  return [
    [waiting?.actor === undefined ? 'context' : 'state', context],
    ...(pending.length === 0 ? [] : [['timers', pending] as const]),
  ];
}

/** The child tasks that the tree has a row for. */
export function shownChildren({ children, saved }: Workflow): Child[] {
  return childGroupsOf(children, saved)
    .flatMap(({ members }) => notableOf(members, CHILDREN_SHOWN))
    .filter(({ kind }) => kind === 'child');
}

function stepsText(task: TaskView, workflow: Workflow, now: number): Printable[] {
  const steps = stepsOf(workflow.saved, task, now, workflow);
  if (steps.length === 0) return [];
  const rows = steps
    .slice(-STEPS_SHOWN)
    .map(({ name, kind, state, startedAt, tookMs, summary, undo }) => [
      clipped(name, NAME_WIDTH),
      kind,
      undo === undefined ? state : `${state}, ${undoLabels[undo]}`,
      ago(Math.min(startedAt, now), now),
      tookMs === null ? null : duration(tookMs),
      clipped(summary, VALUE_WIDTH),
    ]);
  const table = tableOf(['step', 'kind', 'state', 'started', 'took', 'result'], rows);
  return [table, ...omitted(steps.length - rows.length, 'earlier')];
}

function triesText({ id, saved }: Workflow, now: number): Printable[] {
  // A stored failure repeats the errors in the record of its step's tries.
  const all = saved.flatMap(({ name, kind, errors = [] }) =>
    kind === 'failure' ? [] : errors.map((each) => ({ ...each, name })),
  );
  if (all.length === 0) return [];
  const rows = all
    .slice(-STEPS_SHOWN)
    .map(({ name, at, message }) => [
      clipped(name, NAME_WIDTH),
      ago(Math.min(at, now), now),
      clipped(message, VALUE_WIDTH),
    ]);
  return [
    tableOf(['earlier try of', 'failed', 'error'], rows),
    ...omitted(all.length - rows.length, 'earlier'),
    `\`conclave tries ${id}\` has their log lines`,
  ];
}

function messagesText({ waiting }: TaskView, workflow: Workflow, now: number): Printable[] {
  const messages = listedMessages(workflow);
  if (messages.length === 0) return [];
  const rows = messages
    .slice(0, MESSAGES_SHOWN)
    .map((each) => [
      each.number,
      clipped(messageLabel(each), NAME_WIDTH),
      ago(each.at, now),
      clipped(each.error === undefined ? valueLine(each) : errorText(each.error), VALUE_WIDTH),
    ]);
  const table = tableOf(
    [waiting?.actor === undefined ? 'unread' : 'call', 'message', 'stored', 'value'],
    rows,
  );
  return [table, ...omitted(messages.length - rows.length, 'more')];
}

function omitted(count: number, word: string): string[] {
  return count === 0 ? [] : [`and ${count} ${word}, which --json lists`];
}

interface Branch {
  readonly label: string;
  readonly cells: readonly Cell[];
  readonly below: readonly Branch[];
}

function treeText({ workflow, descendants }: Family): Printable[] {
  const rows = rowsOf(branchesOf(workflow, descendants), '');
  return rows.length === 0 ? [] : [tableOf(['children', 'type', 'id', 'status'], rows)];
}

function branchesOf({ id, children, saved }: Workflow, descendants: Family['descendants']): Branch[] {
  const branchOf = (child: Child): Branch => {
    const own = descendants.get(child.id);
    const note = own?.status === 'suspended' && own.note !== null ? `: ${own.note}` : '';
    return {
      label: childLabel(child),
      cells: [
        child.kind === 'vote' ? `vote on ${child.type}` : `${child.type} ${own?.name ?? ''}`.trim(),
        child.id,
        child.status + note,
      ],
      below: own === undefined ? [] : branchesOf(own, descendants),
    };
  };
  const groupOf = ({ name, members, byStatus, unlisted }: ChildGroup<Child>): Branch[] => {
    if (members.length + unlisted === 1) return members.map(branchOf);
    const shown = notableOf(members, CHILDREN_SHOWN);
    const rest = members.length + unlisted - shown.length;
    const more = { label: `${rest} more`, cells: [' ', ' ', `conclave tasks --parent ${id}`], below: [] };
    const counts = countsOf(byStatus) + (unlisted === 0 ? '' : `, ${unlisted} ended earlier`);
    return [
      {
        label: name,
        cells: [' ', ' ', counts],
        below: [...shown.map(branchOf), ...(rest > 0 ? [more] : [])],
      },
    ];
  };
  return childGroupsOf(children, saved).flatMap(groupOf);
}

function rowsOf(branches: readonly Branch[], indent: string): Cell[][] {
  return branches.flatMap(({ label, cells, below }, index) => {
    const isLast = index === branches.length - 1;
    const row = [`${indent}${isLast ? '└─' : '├─'} ${clipped(label, NAME_WIDTH)}`, ...cells];
    return [row, ...rowsOf(below, `${indent}${isLast ? '   ' : '│  '}`)];
  });
}
