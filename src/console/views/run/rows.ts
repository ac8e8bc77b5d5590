/** Arranges a run as the rows of its waterfall: steps, failed tries, messages, votes, events and children, each with its times. */
import { failedStep } from '../../../domain/workflows/retry-consequences.ts';
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import {
  childGroupsOf,
  childLabel,
  failedStepOf,
  listedMessages,
  messageLabel,
  notableOf,
  valueLine,
  type ChildGroup,
  type WorkflowStep,
} from '../../../domain/workflows/workflow-outline.ts';
import { undoLabels } from '../../../domain/workflows/undo-states.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { InstanceEvent, Task, Workflow } from '../../api/shapes.ts';
import { clock, count } from '../../parts/wording.ts';
import { eventName, noMoveOf } from '../machines/event-names.ts';
import { answerIn, recipientTitle } from './answers.ts';
import { attemptsOf, stepsIn, type Child, type RunTree, sourcesOf } from './run.ts';
import { listTries, type TaskTry } from '../../../domain/workflows/tries.ts';

export type RowState = 'done' | 'failed' | 'running' | 'waiting' | 'unfinished' | 'ignored';

/** What a row stands for. A failed attempt whose step has no row of its own is that step with the attempt. */
export type Subject =
  | { readonly kind: 'run' }
  | { readonly kind: 'step'; readonly step: WorkflowStep; readonly attempt?: number; readonly child?: Child }
  | { readonly kind: 'try'; readonly step: WorkflowStep; readonly try: TaskTry }
  | { readonly kind: 'attempt'; readonly attempt: number }
  | { readonly kind: 'child'; readonly child: Child }
  | { readonly kind: 'message'; readonly message: Workflow['messages'][number] }
  | { readonly kind: 'event'; readonly event: InstanceEvent }
  | { readonly kind: 'more' };

export interface RunRow {
  readonly key: string;
  readonly depth: number;
  readonly label: string;
  /** Such as `sleep` or `vote`. Empty for a step. */
  readonly kind: string;
  readonly note: string;
  /** What has become of its undo, if it has one or has committed. */
  readonly undo?: string | undefined;
  readonly state: RowState;
  readonly from: number;
  /** Null if it has no duration. */
  readonly to: number | null;
  /** From when a handler worked until `to`, or null if it only waited. */
  readonly workFrom: number | null;
  /** Absent if there is nothing below it. */
  readonly isUnfolded?: boolean;
  /** What folding it is recorded under, if not its key. */
  readonly foldKey?: string;
  /** The run that it is a part of. */
  readonly run: RunTree;
  readonly subject: Subject;
}

interface View {
  readonly now: number;
  /** By key: the rows that the user has folded (false) or unfolded. */
  readonly choices: ReadonlyMap<string, boolean>;
}

/** A row without its depth, and the rows below it. */
type Branch = Omit<RunRow, 'depth'> & { readonly below?: readonly Branch[] };

/** A step with more children shows only `NOTABLE` failed or open ones, until it is unfolded. */
const GROUP_MAX = 12;
const NOTABLE = 3;
/** A longer name would leave no space for the answer. The row's panel has all of it. */
const RECIPIENT_LENGTH_MAX = 24;

const taskStates: Readonly<Record<string, RowState>> = {
  completed: 'done',
  approved: 'done',
  failed: 'failed',
  rejected: 'failed',
  expired: 'failed',
  cancelled: 'unfinished',
  withdrawn: 'unfinished',
  assigned: 'running',
  running: 'running',
  cancelling: 'running',
};

export function rowsOf(run: RunTree, view: View): RunRow[] {
  const { task_id: key, task_type: type, name, status, submitted_at: from, ended_at: to } = run.task;
  const rows: RunRow[] = [];
  const add = ({ below = [], ...row }: Branch, depth: number): void => {
    rows.push({ ...row, depth });
    for (const each of below) add(each, depth + 1);
  };
  const state = taskStates[status] ?? 'waiting';
  const root = {
    key,
    label: name ?? type,
    kind: name === undefined ? '' : type,
    note: run.task.diverged === undefined ? wordOf(status) : 'diverged',
    state,
  };
  add({ ...root, from, to: to ?? view.now, workFrom: null, run, subject: { kind: 'run' } }, 0);
  for (const each of branchesOf(run, view)) add(each, 0);
  return rows;
}

/** The row that an operator looks for first: the innermost one that has failed, or else one that is still open. */
export function currentRow(rows: readonly RunRow[]): RunRow | undefined {
  const wanted: readonly RowState[] = rows[0]?.state === 'failed' ? ['failed'] : ['running', 'waiting'];
  return rows.findLast(
    ({ state, subject }) => wanted.includes(state) && subject.kind !== 'message' && subject.kind !== 'try',
  );
}

function branchesOf(run: RunTree, view: View): Branch[] {
  const { saved, children } = run.workflow;
  const steps = stepsIn(run, view.now);
  const records = new Map(saved.map((each) => [each.name, each]));
  const groups = new Map(childGroupsOf(children, saved).map((group) => [group.name, group]));
  const names = new Set(steps.map(({ name }) => name));
  const inner = new Map<string | null, WorkflowStep[]>();
  for (const step of steps) {
    const { kind, step: outer } = records.get(step.name) ?? {};
    const isInner = kind !== recordKinds.failure && outer !== undefined && names.has(outer);
    getOrMake(inner, isInner ? outer : null, () => []).push(step);
  }
  const labelOf = ({ name }: WorkflowStep): string => {
    const record = records.get(name);
    return (record?.kind === recordKinds.failure ? record.step : undefined) ?? name;
  };
  const tries = repeatedTries(run, steps, labelOf);
  const branchOf = (step: WorkflowStep): Branch => {
    const record = records.get(step.name);
    const label = labelOf(step);
    const own = { ...stepBranch(run, step), label, ...requestParts(record) };
    // The pauses between tries are waits, but when they were is not stored.
    const branch = (record?.tries ?? 1) > 1 && step.state === 'waiting' ? { ...own, workFrom: null } : own;
    const group = groups.get(step.name);
    if (group !== undefined) return withGroup(branch, step, group, view);
    const within = inner.get(step.name)?.map(branchOf) ?? [];
    const below = [...(tries.get(step) ?? []).map((each) => tryBranch(branch, step, each)), ...within];
    if (below.length === 0) return branch;
    const isUnfolded = view.choices.get(branch.key) ?? (within.length > 0 || step.state !== 'done');
    return { ...branch, isUnfolded, below: isUnfolded ? below : [] };
  };
  const unclaimed = [...groups.values()].filter(({ name }) => !names.has(name));
  return [
    ...eventBranches(run, view),
    ...failedAttempts(run, steps, new Set([...tries.keys()].map(labelOf))),
    ...(inner.get(null) ?? []).map(branchOf),
    ...unclaimed.flatMap(({ members }) => members.map((child) => childBranch(run, child, view))),
    ...listedMessages(run.workflow)
      // The row of a request that has failed its run shows that answer already.
      .filter(({ key }) => key !== failedStep(run.task) || records.get(key)?.kind !== 'request')
      .map((message) => messageBranch(run, message)),
  ].sort((a, b) => listedAt(a) - listedAt(b));
}

/** An attempt's row reports its end, so it follows the steps that the attempt has run. */
function listedAt({ subject, from, to }: Branch): number {
  return subject.kind === 'attempt' ? (to ?? from) : from;
}

function stepBranch(run: RunTree, step: WorkflowStep): Branch {
  const { name, kind, isWait, state, startedAt: from, tookMs, summary, undo } = step;
  return {
    key: `${run.task.task_id}/${name}`,
    label: name,
    kind: kind === 'step' ? '' : kind,
    note: summary,
    ...(undo && { undo: undoLabels[undo] }),
    state: state === 'woken' ? 'running' : state,
    from,
    to: tookMs === null ? null : from + tookMs,
    workFrom: isWait ? null : from,
    run,
    subject: { kind: 'step', step },
  };
}

/** A request shows its recipient and its answer. */
function requestParts(
  record: Workflow['saved'][number] | undefined,
): Partial<Pick<Branch, 'kind' | 'note' | 'state'>> {
  const answer = answerIn(record);
  return {
    ...(record?.recipient && {
      kind: `request to ${truncated(recipientTitle(record.recipient), RECIPIENT_LENGTH_MAX)}`,
    }),
    ...(answer && { note: answer.isReply && answer.line !== '' ? `→ ${answer.line}` : answer.line }),
    ...(answer?.isReply === false && { state: 'failed' }),
  };
}

/** The tries of the steps that have had several. A name that was used again after a failure has several rows, each with its own tries. */
function repeatedTries(
  { task, workflow }: RunTree,
  steps: readonly WorkflowStep[],
  labelOf: (step: WorkflowStep) => string,
): Map<WorkflowStep, TaskTry[]> {
  const byLabel = new Map<string | null, WorkflowStep[]>();
  for (const step of steps) if (step.kind === 'step') getOrMake(byLabel, labelOf(step), () => []).push(step);
  const found = new Map<WorkflowStep, TaskTry[]>();
  for (const each of listTries(sourcesOf(task, workflow.saved))) {
    const uses = byLabel.get(each.step)?.toSorted((a, b) => a.startedAt - b.startedAt) ?? [];
    const at = each.startedAt ?? each.endedAt ?? Infinity;
    const step = uses.findLast(({ startedAt }) => startedAt <= at) ?? uses[0];
    if (step !== undefined) getOrMake(found, step, () => []).push(each);
  }
  return new Map([...found].filter(([, tries]) => tries.length > 1));
}

/** A try whose start is not known is a point at its end. */
function tryBranch(of: Branch, step: WorkflowStep, tried: TaskTry): Branch {
  const { number, status, startedAt, endedAt, error } = tried;
  return {
    key: `${of.key}#${number}`,
    label: `try ${number}`,
    kind: '',
    note: error ?? '',
    state: taskStates[status] ?? 'unfinished',
    from: startedAt ?? endedAt ?? of.to ?? of.from,
    to: startedAt === null ? null : endedAt,
    workFrom: startedAt,
    run: of.run,
    subject: { kind: 'try', step, try: tried },
  };
}

function withGroup(branch: Branch, step: WorkflowStep, group: ChildGroup<Child>, view: View): Branch {
  const { members, byStatus, unlisted } = group;
  const { run, key, from } = branch;
  const vote = members.findLast(({ kind }) => kind === 'vote');
  if (vote !== undefined)
    return {
      ...branch,
      kind: 'vote',
      note: voteNote(vote, view.now),
      subject: { kind: 'step', step, child: vote },
    };
  const [only] = members;
  if (only?.key === step.name && members.length === 1) {
    const own = childBranch(run, only, view);
    const kind = own.label === step.name ? only.type : `${only.type} ${own.label}`;
    return {
      ...branch,
      ...own,
      key,
      foldKey: own.key,
      label: step.name,
      kind,
      subject: { kind: 'step', step, child: only },
    };
  }
  const choice = view.choices.get(key);
  const isUnfolded = choice ?? members.length <= GROUP_MAX;
  const unfinished = members.filter(({ status }) => status !== 'completed');
  const shown = isUnfolded ? members : choice === undefined ? notableOf(unfinished, NOTABLE) : [];
  const counts = Object.entries(byStatus).map(([status, number]) => `${count(number)} ${wordOf(status)}`);
  const more = `${count(unlisted)} ended earlier`;
  const below = shown.map((child) => childBranch(run, child, view));
  if (isUnfolded && unlisted > 0) below.unshift(moreBranch(run, `${key}/more`, more, from));
  return { ...branch, note: [...counts, ...(unlisted > 0 ? [more] : [])].join(', '), isUnfolded, below };
}

function childBranch(run: RunTree, child: Child, view: View): Branch {
  const { id, kind, type, status, details } = child;
  const own = run.children.get(id);
  const isVote = kind === 'vote';
  const label = (isVote ? null : details?.name) ?? childLabel(child);
  const isUnfolded = own !== undefined && view.choices.get(id) !== false;
  const note = details === undefined ? 'no longer kept' : (details.note ?? '');
  return {
    key: id,
    label,
    kind: isVote ? 'vote' : label === type ? '' : type,
    note: isVote ? voteNote(child, view.now) : note === '' ? wordOf(status) : note,
    state: taskStates[status] ?? 'waiting',
    from: details?.started_at ?? run.task.submitted_at,
    to: details === undefined ? null : (details.ended_at ?? view.now),
    workFrom: details?.is_workflow === false && status in taskStates ? details.ran_at : null,
    ...(details?.is_workflow === true && { isUnfolded }),
    below: isUnfolded ? branchesOf(own, view) : [],
    run,
    subject: { kind: 'child', child },
  };
}

function voteNote({ status, details }: Child, now: number): string {
  if (status !== 'open' || typeof details?.deadline_at !== 'number') return status;
  return `waits for ${details.awaited.join(', ') || 'ballots'} until ${clock(details.deadline_at, now)}`;
}

const badEnds: Readonly<Record<string, string>> = { failed: 'failed', timedOut: 'timed out', lost: 'lost' };

/** The attempts that went wrong, except those whose failure is among the steps or their tries already. */
function failedAttempts(
  run: RunTree,
  steps: readonly WorkflowStep[],
  withTries: ReadonlySet<string>,
): Branch[] {
  const { task } = run;
  return attemptsOf(task).flatMap((each): Branch | [] => {
    const { attempt, agent, end, error, blame, assignedAt: from, endedAt: to } = each;
    const word = badEnds[end ?? ''];
    if (word === undefined) return [];
    const key = `${task.task_id}#${attempt}`;
    const step = failedStepOf(each, steps);
    if (step === null) {
      const row = {
        key,
        label: `attempt ${word}`,
        kind: '',
        state: 'failed',
        from,
        to,
        workFrom: from,
      } as const;
      const why = error?.message;
      const note =
        why?.startsWith(`agent ${agent} `) === true
          ? why
          : `on ${agent}${why === undefined ? '' : `: ${why}`}`;
      return { ...row, note, run, subject: { kind: 'attempt', attempt } };
    }
    if (withTries.has(step.name)) return [];
    if (blame?.isStored === true || (task.status === 'failed' && attempt === task.attempt)) return [];
    return {
      ...stepBranch(run, step),
      key,
      kind: 'earlier attempt',
      subject: { kind: 'step', step, attempt },
    };
  });
}

function messageBranch(run: RunTree, message: Workflow['messages'][number]): Branch {
  return {
    key: `${run.task.task_id}@${message.number}`,
    label: messageLabel(message),
    kind: 'unread message',
    note: message.error?.message ?? valueLine(message),
    state: 'waiting',
    ...{ from: message.at, to: null, workFrom: null },
    run,
    subject: { kind: 'message', message },
  };
}

/** An event that enters a state lasts until the next one that does. */
function eventBranches(run: RunTree, { now }: View): Branch[] {
  const { task, history } = run;
  const events = (history?.entries ?? []).filter(({ at }) => at <= now);
  let left: number | null = null;
  const branches = events.map((event): Branch => {
    const entered = event.to.filter((state) => !event.from.includes(state));
    const isCurrent = entered.length > 0 && left === null;
    const to = entered.length === 0 ? null : (left ?? task.ended_at ?? now);
    if (to !== null) left = event.at;
    return {
      key: `${task.task_id}:${event.number}`,
      label: eventName(event, run.workflow.children),
      kind: '',
      note: noMoveOf(event) ?? (entered.length === 0 ? 'no change of state' : `→ ${entered.join(', ')}`),
      state: noMoveOf(event) !== null ? 'ignored' : isCurrent ? currentStateOf(task) : 'done',
      ...{ from: event.at, to, workFrom: null },
      run,
      subject: { kind: 'event', event },
    };
  });
  const earlier = (events.at(-1)?.number ?? 1) - 1;
  if (earlier > 0)
    branches.push(
      moreBranch(run, `${task.task_id}:more`, `${count(earlier)} earlier events`, task.submitted_at),
    );
  return branches.reverse();
}

function currentStateOf({ status, ended_at: endedAt }: Task): RowState {
  return endedAt === null ? 'waiting' : (taskStates[status] ?? 'done');
}

function moreBranch(run: RunTree, key: string, label: string, from: number): Branch {
  const row = { key, label, kind: '', note: '', from, to: null, workFrom: null, run };
  return { ...row, state: 'unfinished', subject: { kind: 'more' } };
}

function wordOf(status: string): string {
  return status.replace('_', ' ');
}
