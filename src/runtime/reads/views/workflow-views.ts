/** Builds the views of tasks that wait, which `src/wire/messages/send.ts` defines. */
import type {
  Child,
  WorkflowState,
  DurableValue,
  StoredMessage,
} from '../../../domain/workflows/workflow-state.ts';
import { noNamedTask } from '../../../domain/workflows/names.ts';
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { given } from '../../../domain/base/fields.ts';
import {
  ConclaveError,
  invalidField,
  invalidFields,
  type FieldProblem,
} from '../../../domain/base/errors.ts';
import type { ProposalId, TaskId } from '../../../domain/base/ids.ts';
import { currentAttempt, type FleetState, type Proposal, type Task } from '../../../domain/base/state.ts';
import { bytesToRead, type NoValue, type StoredValue } from '../../../domain/base/stored-value.ts';
import { NO_MESSAGE } from '../../../domain/base/workflow-bounds.ts';
import { retryAdviceOf } from '../../../domain/tasks/retry-advice.ts';
import { noTask } from '../../../domain/tasks/missing-task.ts';
import { PAGE_ITEMS_MAX, type PreviewView, type TaskView } from '../../../wire/views/views.ts';
import type {
  ChildView,
  MessageView,
  SavedView,
  WorkflowQuery,
  WorkflowView,
} from '../../../wire/messages/send.ts';
import type { Cut } from '../paging/cursor.ts';
import { previewInPlaceOf, previewOf } from './previews.ts';
import { READ_BYTES_MAX, type ColdReader } from '../../values/cold-reader.ts';
import { awaitedPeople, countPeople } from '../../../domain/votes/people.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { masked } from '../../../wire/encoding/error-credentials.ts';
import { encodedFor } from '../../../wire/encoding/json-text.ts';
import { kindOf } from '../../../domain/base/task-kind.ts';
import type { KeptTasks } from '../../values/kept-tasks.ts';
import { votersOf } from '../../../domain/votes/panel.ts';
import { owesCleanup } from '../../../domain/tasks/cleanup-terms.ts';
import { undoingOf, undoStatesOf } from '../../../domain/workflows/undo-views.ts';
import { noteOf } from '../../../domain/workflows/stored-waits.ts';
import { isCold } from '../../../domain/base/cold-tasks.ts';

const DETAIL_LENGTH_MAX = 200;
const AWAITED_MAX = 10;
const REMINDERS_MAX = 20;

type Addressed = Pick<WorkflowQuery, 'id' | 'type' | 'name'>;

/** A task is addressed by `id`, or by `type` and `name`. */
export function wrongAddress({ id, type, name }: Addressed): FieldProblem[] {
  if (id !== undefined)
    return (type ?? name) === undefined
      ? []
      : [{ field: 'id', message: 'cannot be combined with type or name' }];
  if (type === undefined && name === undefined)
    return [{ field: 'id', message: 'is required, unless type and name are given' }];
  if (type === undefined) return [{ field: 'type', message: 'is required with name' }];
  return name === undefined ? [{ field: 'name', message: 'is required with type' }] : [];
}

export function waitingView(task: Task): NonNullable<TaskView['waiting']> {
  const { status, dueAt, durable } = task;
  const [kind, undoing] = [kindOf(task), undoingOf(task)];
  return {
    kind,
    note: noteOf(durable),
    wakeAt: status === 'suspended' ? dueAt : null,
    unread: durable?.sent ?? 0,
    openChildren: durable?.open ?? 0,
    states: durable?.states ?? [],
    ...(undoing && { undoing }),
    ...(kind === 'actor' && { actor: { call: durable?.call ?? null } }),
  };
}

/** Adds the advice on a retry, and the failure hook. Lists omit both, since they visit other tasks. */
export function withAdvice(view: TaskView, task: Task, state: FleetState): TaskView {
  const retryAdvice = task.status === 'failed' ? retryAdviceOf(state, task) : null;
  return {
    ...view,
    ...given({
      failureHook: hookView(state, task),
      retryAdvice: retryAdvice ?? undefined,
      owesCleanup: owesCleanup(state, task) || undefined,
    }),
  };
}

function hookView({ tasks, dueHooks }: FleetState, { spec, hookedFailures }: Task): TaskView['failureHook'] {
  if (hookedFailures === undefined) return undefined;
  if (dueHooks.has(spec.id)) return { id: null, status: 'pending' };
  const hooks = tasks.companionsOf(spec.id).filter((each) => each.spec.failure !== undefined);
  const [latest] = hooks.sort((a, b) => b.ordinal - a.ordinal);
  return latest && { id: latest.spec.id, status: latest.status };
}

/** A name finds its holder or, if it is free, the last task that had it. Throws `INVALID` or `NOT_FOUND`. */
export function workflowView(
  state: FleetState,
  query: WorkflowQuery,
  cut: Cut,
  cold: ColdReader,
): WorkflowView {
  const addressed = addressedTask(state, cold.kept, query);
  // A task whose data cannot be read must still be found by its name, to be cancelled or awaited.
  const isLookup = query.message === NO_MESSAGE && query.value === undefined;
  const task = isLookup ? addressed : cold.whole(addressed);
  const { spec, status, durable } = task;
  const { preview, limit = PAGE_ITEMS_MAX, cursor = '0' } = query;
  if (!/^\d{1,9}$/.test(cursor)) throw invalidField('cursor', 'is not a cursor of this list');
  const { saved, messages, children } = listsOf(durable, query);
  const undos = undoStatesOf(task);
  const items = [
    ...saved.map((each) => () => {
      const record = { ...each, value: cold.saved(task, each) };
      const recipient = query.details === true && recipientOf(cold.kept, task, record);
      return {
        saved: { ...savedView(record, preview), ...given({ undo: undos.get(each.name) }), ...recipient },
      };
    }),
    ...messages.map((each) => () => ({ message: messageView(each, preview) })),
    ...children.map((each) => () => ({ child: childView(state, cold.kept, each, query.details === true) })),
  ];
  const from = Number(cursor);
  let bytes = 0;
  const far = saved.slice(from).findIndex(({ value }) => (bytes += bytesToRead(value)) > READ_BYTES_MAX);
  const page = cut(
    cold.kept.together(items.slice(from, from + Math.min(limit, far > 0 ? far : limit)), (view) => view()),
  );
  return {
    id: spec.id,
    type: spec.type,
    name: spec.options?.name ?? null,
    parent: spec.parent?.id ?? null,
    status,
    note: noteOf(durable),
    wake: durable?.wake ?? null,
    states: durable?.states ?? [],
    totals: {
      saved: durable?.saved.size ?? 0,
      messages: messagesOf(durable).length,
      children: shownChildrenOf(durable).length,
    },
    saved: page.flatMap((each) => ('saved' in each ? each.saved : [])),
    messages: page.flatMap((each) => ('message' in each ? each.message : [])),
    children: page.flatMap((each) => ('child' in each ? each.child : [])),
    ...(query.details === true && remindersView(cold.kept, task)),
    next: from + page.length < items.length ? String(from + page.length) : null,
  };
}

function remindersView(kept: KeptTasks, { spec }: Task): Pick<WorkflowView, 'reminders'> {
  const all = kept.remindersOf(spec.id);
  if (all === undefined) return {};
  const first = all
    .slice(0, REMINDERS_MAX)
    .map(({ reminder, at, dueAt = at, everyMs, messageType, data }) => ({
      name: reminder ?? null,
      dueAt,
      ...(everyMs !== undefined && { everyMs }),
      type: messageType,
      ...shownValue(data, DETAIL_LENGTH_MAX),
    }));
  return { reminders: { total: all.length, first } };
}

/** Throws `INVALID` or `NOT_FOUND`. */
export function addressedTask(state: FleetState, kept: KeptTasks, address: Addressed): Task {
  const fields = wrongAddress(address);
  if (fields.length > 0) throw invalidFields(fields);
  const { id, type = '', name = '' } = address;
  const task = id === undefined ? kept.named(type, name) : kept.orLatest(id);
  if (task !== undefined) return task;
  throw new ConclaveError('NOT_FOUND', id === undefined ? noNamedTask(type, name) : noTask(id, state));
}

/** The ids of started tasks are left out: the task reads them at once. */
type ShownMessage = Exclude<StoredMessage, { readonly kind: 'started' }>;

function messagesOf(durable: WorkflowState | undefined): ShownMessage[] {
  return [...(durable?.mailbox.values() ?? [])].filter((each) => each.kind !== 'started');
}

type ShownChild = Child & { readonly kind: ChildView['kind'] };

/** The callee of a request is no descendant, and the request has a record among the saved values. */
function shownChildrenOf(durable: WorkflowState | undefined): ShownChild[] {
  return [...(durable?.past ?? []), ...(durable?.children.values() ?? [])].filter(
    (each): each is ShownChild => each.kind !== 'request',
  );
}

function listsOf(
  durable: WorkflowState | undefined,
  { value, message, saved: hasSaved = true }: WorkflowQuery,
): { readonly saved: DurableValue[]; readonly messages: ShownMessage[]; readonly children: ShownChild[] } {
  if (durable === undefined) return { saved: [], messages: [], children: [] };
  const { saved } = durable;
  if (value === undefined && message === undefined)
    return {
      saved: hasSaved ? [...saved.values()] : [],
      messages: messagesOf(durable),
      children: shownChildrenOf(durable),
    };
  return {
    saved: [saved.get(value ?? '') ?? []].flat(),
    messages: messagesOf(durable).filter(({ number }) => number === message),
    children: [],
  };
}

function shownValue(
  value: StoredValue | NoValue,
  length: number | undefined,
  isFailure = false,
): { readonly value: unknown; readonly preview?: PreviewView } {
  const stored = masked(value, isFailure);
  const preview = length === undefined ? previewInPlaceOf(stored) : previewOf(stored, length);
  return preview === null ? { value: encodedFor('json', stored) ?? null } : { value: null, preview };
}

function savedView(
  { name, value, kind, at, tookMs, journal }: DurableValue,
  preview: number | undefined,
): SavedView {
  const view = {
    name,
    kind: kind ?? null,
    at,
    tookMs: tookMs ?? null,
    ...shownValue(value, preview, kind === recordKinds.failure),
  };
  if (journal === undefined && kind === 'step' && tookMs !== undefined)
    return { ...view, startedAt: at - tookMs, endedAt: at, tries: 1 };
  if (journal?.startedAt === undefined) return view;
  const { startedAt, order, of: step, mark, errors } = journal;
  const tries = journal.tries ?? (kind === 'step' || kind === recordKinds.failure ? 1 : undefined);
  const endedAt = order === undefined ? null : startedAt + (tookMs ?? 0);
  return { ...view, startedAt, endedAt, ...given({ tries, step, mark, errors }) };
}

/** An open request is among the children. The record of an answer has the id behind its value, where no preview reaches. */
function recipientOf(
  kept: KeptTasks,
  { durable }: Task,
  { name, kind, value }: DurableValue,
): Pick<SavedView, 'recipient'> {
  if (kind !== 'request') return {};
  const end = typeof value === 'string' ? value.slice(value.lastIndexOf('"id":"')) : '';
  const id = durable?.children.get(name)?.id ?? /^"id":"(\w+)"/.exec(end)?.[1];
  if (id === undefined) return {};
  const spec = kept.exact(id)?.spec;
  return { recipient: { id, type: spec?.type ?? null, name: spec?.options?.name ?? null } };
}

function messageView(message: ShownMessage, preview: number | undefined): MessageView {
  const { number, at, kind } = message;
  if (kind === 'sent')
    return { number, at, kind, type: message.type, key: null, ...shownValue(message.data, preview) };
  const view = { number, at, kind, type: null, key: message.key };
  if (kind === 'vote') return { ...view, value: null };
  return { ...view, ...shownValue(message.result, preview), ...(message.error && { error: message.error }) };
}

function childView(state: FleetState, kept: KeptTasks, child: ShownChild, hasDetails: boolean): ChildView {
  const { key, kind, id, type } = child;
  // The parent's own record has a final status, so the archive is read only for what that record lacks.
  const isKnown = !hasDetails && (child.status === 'completed' || child.status === 'cancelled');
  const taskOf = (): Task | undefined =>
    isKnown || !(isCold(state, id) || kept.archivedTypes.has(type))
      ? state.tasks.get(id as TaskId)
      : kept.exact(id);
  const found = kind === 'vote' ? state.proposals.get(id as ProposalId) : taskOf();
  const view = { key, kind, id, type, status: found?.status ?? child.status };
  if (!hasDetails || found === undefined) return view;
  return { ...view, details: 'ballots' in found ? voteDetails(found) : taskDetails(found) };
}

type Details = NonNullable<ChildView['details']>;

function taskDetails(task: Task): Details {
  const { spec, status, submittedAt, endedAt, durable, error } = task;
  const attempt = currentAttempt(task);
  const note =
    status === 'suspended' ? noteOf(durable) : (status === 'scheduled' ? attempt?.error : error)?.message;
  return {
    name: spec.options?.name ?? null,
    startedAt: submittedAt,
    ranAt: attempt?.assignedAt ?? null,
    endedAt,
    isWorkflow: durable !== undefined || attempt?.blame?.step !== undefined,
    note: typeof note === 'string' ? truncated(note, DETAIL_LENGTH_MAX) : null,
    awaited: [],
    deadlineAt: null,
  };
}

function voteDetails({ spec, status, ballots, peopleBallots, openedAt, decidedAt }: Proposal): Details {
  const people =
    spec.people === null ? [] : awaitedPeople(spec.people, countPeople(spec.people, peopleBallots, spec));
  const voters = votersOf(spec)
    .map(({ id }) => id)
    .filter((id) => !ballots.has(id));
  return {
    name: truncated(spec.description, DETAIL_LENGTH_MAX),
    startedAt: openedAt,
    ranAt: null,
    endedAt: decidedAt,
    isWorkflow: false,
    note: null,
    awaited: status === 'open' ? [...people, ...voters].slice(0, AWAITED_MAX) : [],
    deadlineAt: spec.deadlineAt,
  };
}
