/**
 * Arranges a task's saved values as steps with times, and its children by the step that started them. The command, MCP and the
 * console share it. The records that it reads are written in `src/sdk/steps/`; any task may save other shapes, so none is trusted.
 */
import { getOrMake } from '../../lib/get-or-make.ts';
import { ACTOR_MESSAGE } from '../base/actor-tasks.ts';
import { isRecord } from '../base/fields.ts';
import { isUndoName } from './undos.ts';
import type { UndoState } from './undo-states.ts';
import type { JournalMark } from './workflows-model.ts';
import { isDoneOnceStored, isStepKind, recordKinds, stepKinds, isWait, waitOf } from './step-kinds.ts';

/** Enough of a value for one line, and for the leading fields of a wait's record. */
export const OUTLINE_PREVIEW_LENGTH = 200;

interface Valued {
  readonly value: unknown;
  readonly preview?: { readonly text: string };
}

export interface Saved extends Valued {
  readonly name: string;
  readonly kind: string | null;
  readonly at: number;
  readonly tookMs: number | null;
  /** Absent, like the next fields, in a record without a journal entry. */
  readonly startedAt?: number | undefined;
  readonly endedAt?: number | null | undefined;
  readonly tries?: number | undefined;
  readonly step?: string | undefined;
  readonly mark?: JournalMark | undefined;
  readonly undo?: UndoState | undefined;
}

interface Owner {
  readonly status: string;
  readonly endedAt: number | null;
  readonly attempts?: readonly OwnerAttempt[];
  readonly runningSteps?:
    | { readonly names: readonly string[]; readonly since?: readonly number[] }
    | undefined;
}

interface OwnerAttempt {
  readonly assignedAt: number;
  readonly endedAt: number | null;
  readonly error: { readonly message: string } | null;
  readonly blame?: { readonly step?: string; readonly isStored?: boolean } | undefined;
}

/** `woken`: the task runs again, and saves the outcome of the wait with its next step. `unfinished`: the task ended first. */
export const stepStates = ['done', 'failed', 'running', 'waiting', 'woken', 'unfinished'] as const;

export interface WorkflowStep {
  readonly name: string;
  readonly kind: string;
  readonly isWait: boolean;
  readonly state: (typeof stepStates)[number];
  /** Ledger time. For a finished `ask` or `receive` without a journal entry, it is an estimate. */
  readonly startedAt: number;
  /** So far, unless it is done. Null for a value that has no duration. */
  readonly tookMs: number | null;
  /** Its result, in one line. */
  readonly summary: string;
  /** Only if it has an undo, or has committed. */
  readonly undo?: UndoState;
}

const markTexts: Readonly<Record<JournalMark, string>> = {
  timedOut: 'timed out',
  cancelled: 'cancelled',
  withdrawn: 'withdrawn',
  refused: 'refused by its schema',
  dropped: 'left open by the handler',
  dormant: 'no longer asked for',
  held: 'leaves when the call ends',
};

interface Family {
  readonly children: readonly Child[];
  /** Unread, so they include the ends of children whose wait has no saved outcome. */
  readonly messages: readonly { readonly key: string | null; readonly at: number }[];
}

/** The statuses of a child or vote with which its wait returns. */
const settledStatuses: ReadonlySet<string> = new Set(['completed', 'approved', 'rejected', 'expired']);

/** The outcome of a wait is saved only with the next step. If the task has ended before that, its children tell how the wait went. */
function settleByChildren(steps: Map<string, WorkflowStep>, saved: readonly Saved[], family: Family): void {
  const records = new Map(saved.map((each) => [each.name, each]));
  const ends = new Map(family.messages.map(({ key, at }) => [key, at]));
  for (const { name, members, unlisted } of childGroupsOf(family.children, saved)) {
    const [step, record] = [steps.get(name), records.get(name)];
    if (step?.state !== 'unfinished' || record === undefined || record.mark !== undefined) continue;
    const areAllSubmitted = members.length + unlisted >= (numberIn(record, 'count') ?? 0);
    const unsettled = members.filter(({ status }) => !settledStatuses.has(status));
    if (!areAllSubmitted || unsettled.some(({ status }) => status !== 'failed')) continue;
    const endedAt = members.reduce((latest, { key }) => Math.max(latest, ends.get(key) ?? 0), 0);
    const tookMs = endedAt === 0 ? step.tookMs : Math.max(0, endedAt - step.startedAt);
    steps.set(name, { ...step, state: unsettled.length === 0 ? 'done' : 'failed', tookMs });
  }
}

/** In the order of their first save, followed by those that run or have failed without a record. */
export function stepsOf(saved: readonly Saved[], owner: Owner, now: number, family?: Family): WorkflowStep[] {
  const steps = new Map(savedStepsOf(saved, owner, now).map((step) => [step.name, step]));
  if (family !== undefined && owner.endedAt !== null) settleByChildren(steps, saved, family);
  const { names = [], since = [] } = owner.runningSteps ?? {};
  const last = owner.attempts?.at(-1);
  for (const [index, name] of names.entries()) {
    const known = steps.get(name);
    // A heartbeat may be older than the step's end.
    if (known?.state === 'done') continue;
    const startedAt = known?.startedAt ?? since[index] ?? last?.assignedAt ?? now;
    const times = { startedAt, tookMs: Math.max(0, now - startedAt) };
    steps.set(name, { ...unsaved(name), ...known, state: 'running', ...times });
  }
  const failed =
    owner.status === 'failed' && last !== undefined ? failedStepOf(last, [...steps.values()]) : null;
  if (
    failed !== null &&
    !saved.some(
      ({ kind, step }) =>
        kind === recordKinds.failure && step === failed.name && last?.blame?.isStored === true,
    )
  ) {
    const known = steps.get(failed.name);
    const summary =
      known === undefined ? failed.summary : `${triesText(saved, owner, failed.name)}${failed.summary}`;
    steps.set(failed.name, { ...(known ?? failed), state: 'failed', summary });
  }
  return [...steps.values()];
}

/** The step that an attempt failed in, or null. Its start is not stored, so it is taken to follow the step before it. */
export function failedStepOf(attempt: OwnerAttempt, steps: readonly WorkflowStep[]): WorkflowStep | null {
  const { assignedAt, endedAt, error, blame } = attempt;
  if (blame?.step === undefined || endedAt === null) return null;
  const startedAt = steps.reduce((latest, { state, startedAt: from, tookMs }) => {
    const end = from + (tookMs ?? 0);
    return state === 'done' && end <= endedAt ? Math.max(latest, end) : latest;
  }, assignedAt);
  const summary = error?.message ?? '';
  return { ...unsaved(blame.step), state: 'failed', startedAt, tookMs: endedAt - startedAt, summary };
}

function unsaved(name: string): Pick<WorkflowStep, 'name' | 'kind' | 'isWait' | 'summary'> {
  return { name, kind: 'step', isWait: false, summary: '' };
}

/**
 * The record of a step's tries does not count those that ended an attempt: the last one, which each retry of the task repeats. That of an
 * undo counts all, because the other undos run before the attempt ends.
 */
function triesText(saved: readonly Saved[], { attempts = [] }: Owner, step: string): string {
  const { tries = 0, startedAt = 0 } =
    saved.find(({ name, kind }) => name === step && kind === recordKinds.try) ?? {};
  const last = attempts.filter(({ blame, endedAt }) => blame?.step === step && (endedAt ?? 0) >= startedAt);
  const total = isUndoName(step) ? tries : tries + Math.max(1, last.length);
  return tries === 0 || total === 1 ? '' : `${total} tries: `;
}

/** How many of the listed attempts were tries: one that ends in a wait is none. */
export function triesOf(
  attempts: readonly { readonly attempt: number; readonly end: string | null }[],
): number {
  const tries = attempts.filter(({ end }) => end !== 'suspended').length;
  return tries === attempts.length ? (attempts.at(-1)?.attempt ?? 0) : tries;
}

/** Without the parts that hold large values, and without the state of an instance. */
function savedStepsOf(saved: readonly Saved[], owner: Owner, now: number): WorkflowStep[] {
  const steps: WorkflowStep[] = [];
  const failed = new Set(
    saved.flatMap(({ kind, step, startedAt }) =>
      kind === recordKinds.failure ? `${startedAt ?? 0} ${step ?? ''}` : [],
    ),
  );
  // The record of a step's tries stays behind when its failure is stored.
  const isShown = ({ kind, name, startedAt }: Saved): boolean =>
    kind !== recordKinds.part &&
    kind !== recordKinds.machine &&
    !(kind === recordKinds.try && failed.has(`${startedAt ?? 0} ${name}`));
  for (const each of saved.filter(isShown).toReversed()) {
    const kind =
      each.kind === recordKinds.try || each.kind === recordKinds.failure ? 'step' : (each.kind ?? 'save');
    const times = timesOf(each, owner, { now: owner.endedAt ?? now, nextAt: steps.at(-1)?.startedAt });
    const isOpen = times.state !== 'done' && times.state !== 'failed';
    steps.push({
      name: each.name,
      kind,
      isWait: isWait(kind),
      ...times,
      summary: summaryOf(each, kind, isOpen),
      ...(each.undo && { undo: each.undo }),
    });
  }
  return steps.toReversed();
}

function timesOf(
  saved: Saved,
  { status, endedAt }: Owner,
  { now, nextAt = Infinity }: { readonly now: number; readonly nextAt: number | undefined },
): Pick<WorkflowStep, 'state' | 'startedAt' | 'tookMs'> {
  const { kind, at, tookMs } = saved;
  const waitsFor = waitOf(kind);
  const open = (startedAt: number): ReturnType<typeof timesOf> => ({
    state: endedAt !== null ? 'unfinished' : status === 'suspended' ? 'waiting' : 'woken',
    startedAt,
    tookMs: Math.max(0, now - startedAt),
  });
  if (saved.startedAt !== undefined) {
    const { startedAt, mark } = saved;
    if (mark === 'dropped' || mark === 'dormant' || mark === 'held')
      return { state: 'unfinished', startedAt, tookMs: null };
    const hasFailed =
      kind === recordKinds.failure ||
      mark === 'refused' ||
      (waitsFor === 'children' && valueLine(saved).includes('"failure":{"id"'));
    const state = mark === 'cancelled' || mark === 'withdrawn' ? 'unfinished' : hasFailed ? 'failed' : 'done';
    if (saved.endedAt !== null) return { state, startedAt, tookMs };
    // The outcome of a `send` or a sleep is saved only with the next step.
    if (isDoneOnceStored(kind)) return { state, startedAt, tookMs: null };
    if (waitsFor !== 'time') return open(startedAt);
  }
  if (waitsFor === 'time' && tookMs !== null) {
    const until = numberIn(saved, 'until') ?? at + tookMs;
    const startedAt = until - tookMs;
    return until > now ? open(startedAt) : { state: 'done', startedAt, tookMs };
  }
  if (waitsFor === null) return { state: 'done', startedAt: at - (tookMs ?? 0), tookMs };
  const since = numberIn(saved, 'since');
  if (tookMs === null) return open(since ?? at);
  // The outcome of a wait is saved with the next step, which may have run for long.
  return { state: 'done', startedAt: since ?? Math.min(at, nextAt) - tookMs, tookMs };
}

function summaryOf(saved: Saved, kind: string, isOpen: boolean): string {
  const { value, mark, tries = 0 } = saved;
  const line = valueLine(saved);
  if (mark !== undefined && mark !== 'refused') return markTexts[mark];
  const record = {
    value,
    line,
    isOpen,
    isEarlier: saved.startedAt === undefined,
    numberIn: (field: 'count') => numberIn(saved, field),
  };
  const result =
    saved.kind === recordKinds.failure
      ? failureLine(line)
      : isStepKind(kind)
        ? stepKinds[kind].summary(record)
        : line;
  const notes = [
    mark === undefined ? '' : markTexts[mark],
    tries > (isOpen ? 0 : 1) ? `${tries} ${tries === 1 ? 'try' : 'tries'}` : '',
    result,
  ];
  return notes.filter((each) => each !== '').join(': ');
}

/** A stored error's message comes early in its record, so a preview has its beginning. */
export function failureLine(line: string): string {
  const text = /"message":"((?:[^"\\\p{Cc}]|\\u[\da-f]{4}|\\["\\/bfnrt])*)/u.exec(line)?.[1];
  return text === undefined ? line : (JSON.parse(`"${text}"`) as string);
}

/** A value as JSON, or its preview. Empty for null. */
export function valueLine({ value, preview }: Valued): string {
  if (preview !== undefined) return `${preview.text}…`;
  return value === null || value === undefined ? '' : JSON.stringify(value);
}

/** A numeric field of a wait's record. These fields come first, so a preview has them too. */
function numberIn(
  { value, preview }: Valued,
  field: 'since' | 'until' | 'count' | 'submitted',
): number | null {
  const text = preview === undefined ? undefined : new RegExp(`"${field}":([\\d.]+)`).exec(preview.text)?.[1];
  const found = isRecord(value) ? value[field] : Number(text);
  return typeof found === 'number' && Number.isFinite(found) ? found : null;
}

interface Child {
  readonly key: string;
  readonly status: string;
}

export interface ChildGroup<Member> {
  readonly name: string;
  /** In the order of the list that `call` was given. */
  readonly members: readonly Member[];
  readonly byStatus: Readonly<Record<string, number>>;
  /** Children that the step has submitted and the task no longer lists. */
  readonly unlisted: number;
}

/** Groups the keys `name[0]`, `name[1]` … under `name`, in the order of the steps. */
export function childGroupsOf<Member extends Child>(
  children: readonly Member[],
  saved: readonly (Valued & Pick<Saved, 'name' | 'kind'>)[],
): ChildGroup<Member>[] {
  const steps = new Map(saved.map((each) => [each.name, each]));
  const groups = new Map<string, { readonly index: number; readonly child: Member }[]>();
  for (const { name, kind } of saved)
    if (waitOf(kind) === 'children' || waitOf(kind) === 'vote') groups.set(name, []);
  for (const child of children) {
    const indexed = groups.has(child.key) ? null : /^(.+)\[(\d+)\]$/s.exec(child.key);
    getOrMake(groups, indexed?.[1] ?? child.key, () => []).push({ index: Number(indexed?.[2] ?? 0), child });
  }
  return [...groups]
    .filter(([, listed]) => listed.length > 0)
    .map(([name, listed]) => {
      const members = listed.toSorted((a, b) => a.index - b.index).map(({ child }) => child);
      const step = steps.get(name);
      const submitted =
        step !== undefined && waitOf(step.kind) === 'children' ? (numberIn(step, 'submitted') ?? 0) : 0;
      return {
        name,
        members,
        byStatus: byStatusOf(members),
        unlisted: Math.max(0, submitted - members.length),
      };
    });
}

export function byStatusOf(children: readonly Child[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { status } of children) counts[status] = (counts[status] ?? 0) + 1;
  return counts;
}

/**
 * A child's key for people. An instance makes up its actors' keys, such as `0.(machine).shipping#10.1`: of those, only the id or the
 * state that the author wrote is shown, or else the child's type.
 */
export function childLabel({ key, type }: { readonly key: string; readonly type: string }): string {
  const id = /^(.*)#\d+\.\d+$/s.exec(key)?.[1];
  return id === undefined ? key : actorLabel(id, type);
}

export function actorLabel(id: string, type: string): string {
  if (/^(x:|undefined$|$)/.test(id)) return type;
  return id.replace(/^\d+\.(?:[^.]+\.(?=.)|\(machine\)$)?/s, '') || type;
}

const urgency: Readonly<Record<string, number>> = { failed: 0, cancelled: 2, completed: 3 };

/** At most `count` children, in their order. Failed ones are chosen first, then open ones. */
export function notableOf<Member extends Child>(children: readonly Member[], count: number): Member[] {
  const ranked = children.toSorted((a, b) => (urgency[a.status] ?? 1) - (urgency[b.status] ?? 1));
  const chosen = new Set(ranked.slice(0, count));
  return children.filter((child) => chosen.has(child));
}

/** Leaves out the outcomes of children, which are shown with the children. A failed task keeps the first, since a retry can discard it. */
export function listedMessages<Message extends { readonly kind: string }>(workflow: {
  readonly status: string;
  readonly messages: readonly Message[];
}): Message[] {
  const { status, messages } = workflow;
  return messages.filter(({ kind }, index) => kind === 'sent' || (index === 0 && status === 'failed'));
}

/** `closed`, `end of scan[3]`, `decision on may` */
export function messageLabel(message: {
  readonly kind: string;
  readonly type: string | null;
  readonly key: string | null;
}): string {
  const { kind, type, key } = message;
  if (kind === 'sent') return type === ACTOR_MESSAGE ? 'from an actor' : (type ?? 'no type');
  return `${kind === 'vote' ? 'decision on' : 'end of'} ${childLabel({ key: key ?? '', type: 'an actor' })}`;
}

/** The argument in a call's message, on one line. A message of any other form, which the actor rejects, is shown whole. */
export function argumentText({
  value,
  preview,
}: {
  readonly value?: unknown;
  readonly preview?: { readonly text: string } | undefined;
}): string {
  if (preview !== undefined) return `${preview.text.replace(/^\{"type":"[^"]*","argument":/, '')}…`;
  const isCall = isRecord(value) && Object.keys(value).every((key) => key === 'type' || key === 'argument');
  const shown = isCall ? value['argument'] : value;
  return shown === undefined ? '' : JSON.stringify(shown);
}
