/** The rows of tasks and their attempts, by the rules of `snapshot-rows.ts`. They are written out by hand, because tasks are the hot path. */
import { valuesIn } from '../base/bytes.ts';
import type { AttemptEnd, Loss, Parent, TaskError } from '../base/events.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { Fields } from '../base/fields.ts';
import type { AgentId, Incarnation, ProposalId, TaskId } from '../base/ids.ts';
import type { StoredOptions } from '../tasks/stored-options.ts';
import { addedSpecFields, addedTaskFields, specFields } from '../tasks/task-fields.ts';
import { sharedOwnOptions } from '../base/own-options.ts';
import type { Attempt, Task } from '../base/state.ts';
import { taskStatuses } from '../base/statuses.ts';
import { column, rowOf, storedValueField } from '../base/rows.ts';
import type { Tick } from '../base/request-fields.ts';
import { outputRow } from '../output/records.ts';
import { workflowRow, parentRow } from '../workflows/workflow-rows.ts';
import type { Covers } from '../../lib/covers.ts';
import type { Row } from './snapshot-rows.ts';

/** Number of fields in format 2. Format 3 appends fields to the rows of tasks and attempts. */
const TASK_FIELDS = 22;

export function taskRow(task: Task): Row {
  const { spec } = task;
  const row: Row = [
    spec.id,
    spec.type,
    storedValueField(spec.payload),
    spec.priority,
    spec.requiredCapabilities,
    spec.target,
    spec.maxRetries,
    spec.runTimeoutMs,
    spec.notBefore,
    spec.proposal,
    task.ordinal,
    task.submittedAt,
    task.status,
    task.dueAt,
    task.attempt,
    task.failures,
    task.attempts.map(attemptRow),
    storedValueField(task.result),
    task.error,
    task.endedAt,
    task.changed,
    spec.traceparent ?? null,
    task.interruptions,
    task.falseDeaths,
  ];
  const { durable } = task;
  const added = addedOf(task);
  if ((spec.options ?? spec.tick ?? task.output ?? spec.parent ?? durable ?? added) === undefined) return row;
  // `push` would double the capacity of each row.
  return row.concat([
    spec.options ?? null,
    task.retriedAt ?? null,
    spec.tick === undefined ? null : tickRow.write(spec.tick),
    task.output?.map((record) => outputRow.write(record)) ?? [],
    spec.parent === undefined ? null : parentRow.write(spec.parent),
    durable === undefined ? null : workflowRow.write(durable),
    ...(added === undefined ? [] : [added]),
  ]);
}

function addedOf(task: Task): object | undefined {
  let added: Record<string, unknown> | undefined;
  for (const name of addedTaskFields) if (task[name] !== undefined) (added ??= {})[name] = task[name];
  for (const name of addedSpecFields)
    if (task.spec[name] !== undefined) (added ??= {})[name] = task.spec[name];
  return added;
}

export function taskIn(row: unknown, format: number): Task {
  const length = TASK_FIELDS + (format >= introducedIn.interruptions ? 2 : 0);
  // The stored options, `retriedAt`, tick, output records, parent and durable state come last, and only if the task has any.
  const hasExtras = format >= introducedIn.storedOptions && Array.isArray(row) && row.length > length;
  const hasAdded = hasExtras && format >= introducedIn.addedTaskFields && row.length > length + 6;
  const fields = Fields.row(row, hasExtras ? length + 6 + Number(hasAdded) : length, 'a task');
  // One literal, in the field order of a submitted task, so that all tasks share a hidden class.
  const task: Task & {
    spec: { traceparent?: string; options?: StoredOptions; tick?: Tick; parent?: Parent };
  } = {
    spec: {
      id: fields.text() as TaskId,
      type: fields.text(),
      payload: fields.storedValue(),
      priority: fields.number(),
      requiredCapabilities: fields.texts(),
      target: fields.textOrNull(),
      maxRetries: fields.count(),
      runTimeoutMs: fields.numberOrNull(),
      notBefore: fields.numberOrNull(),
      proposal: fields.textOrNull() as ProposalId | null,
    },
    ordinal: fields.count(),
    submittedAt: fields.number(),
    status: fields.oneOf(taskStatuses),
    dueAt: fields.numberOrNull(),
    attempt: fields.count(),
    failures: fields.count(),
    interruptions: 0,
    falseDeaths: 0,
    attempts: fields.list((attempt) => attemptIn(attempt, format)),
    result: fields.storedValue(),
    valueBytes: 0,
    error: fields.orNull(errorIn),
    endedAt: fields.numberOrNull(),
    changed: fields.count(),
    // These are set and cleared, never added or deleted, so that V8 keeps one shape for all tasks.
    durable: undefined,
    logs: undefined,
    segments: undefined,
    cold: undefined,
    ownOptions: undefined,
  };
  const traceparent = fields.textOrNull();
  if (traceparent !== null) task.spec.traceparent = traceparent;
  if (format >= introducedIn.interruptions) {
    task.interruptions = fields.count();
    task.falseDeaths = fields.count();
  }
  if (hasExtras) {
    const options = fields.orNull(optionsIn);
    if (options !== null) task.spec.options = options;
    const retriedAt = fields.numberOrNull();
    if (retriedAt !== null) task.retriedAt = retriedAt;
    const tick = fields.orNull(tickRow.read);
    if (tick !== null) task.spec.tick = tick;
    const output = fields.list(outputRow.read);
    if (output.length > 0) task.output = output;
    const parent = fields.orNull(parentRow.read);
    if (parent !== null) task.spec.parent = parent;
    const durable = fields.orNull(workflowRow.read);
    if (durable !== null) task.durable = durable;
  }
  if (hasAdded) {
    const added = fields.record();
    for (const name in added) {
      const owner: object = name in specFields ? task.spec : task;
      (owner as Record<string, unknown>)[name] = added[name];
    }
    if (task.ownOptions !== undefined)
      task.ownOptions = sharedOwnOptions(
        Fields.row([task.ownOptions], 1, 'the own options of a task').texts(),
      );
  }
  task.valueBytes = valuesIn(task);
  return task;
}

/** Like `taskIn`, but empties the row. A row takes as much memory as its task, and a process has no room for both beside its own state. */
export function takeTaskFrom(row: unknown, format: number): Task {
  const task = taskIn(row, format);
  (row as unknown[]).length = 0;
  return task;
}

function optionsIn(value: unknown): StoredOptions {
  return Fields.row([value], 1, 'the options of a task').record();
}

const tickRow = rowOf<Tick>('a tick', { schedule: column.text(), at: column.number, isManual: column.flag });

const ATTEMPT_FIELDS = 10;

// A new field also needs a place in `cold/attempt-runs.ts`, or must make `fitsRun` false.
true satisfies Covers<
  Attempt,
  | 'attempt'
  | 'agent'
  | 'incarnation'
  | 'fencingToken'
  | 'attemptToken'
  | 'assignedAt'
  | 'startedAt'
  | 'endedAt'
  | 'end'
  | 'loss'
  | 'error'
  | 'blame'
  | 'awaitsProgress'
>;

function attemptRow(of: Attempt): Row {
  const { attempt, agent, incarnation, fencingToken, assignedAt, startedAt, endedAt, end, loss, error } = of;
  const row = [
    attempt,
    agent,
    incarnation,
    fencingToken,
    assignedAt,
    startedAt,
    endedAt,
    end,
    loss,
    error,
    of.attemptToken,
  ];
  const blamed = of.blame === undefined ? row : [...row, of.blame];
  return of.awaitsProgress === true ? [...blamed, true] : blamed;
}

function attemptIn(row: unknown, format: number): Attempt {
  const awaitsProgress = format >= introducedIn.progressTimeouts && Array.isArray(row) && row.at(-1) === true;
  const length = ATTEMPT_FIELDS + (format >= introducedIn.attemptTokens ? 1 : 0) + Number(awaitsProgress);
  const hasBlame = format >= introducedIn.blame && Array.isArray(row) && row.length > length;
  const fields = Fields.row(row, length + Number(hasBlame), 'an attempt');
  const attempt = {
    attempt: fields.count(),
    agent: fields.text() as AgentId,
    incarnation: fields.text() as Incarnation,
    fencingToken: fields.count(),
    attemptToken: 0,
    assignedAt: fields.number(),
    startedAt: fields.numberOrNull(),
    endedAt: fields.numberOrNull(),
    end: fields.textOrNull() as AttemptEnd | null,
    loss: fields.textOrNull() as Loss | null,
    error: fields.orNull(errorIn),
  };
  attempt.attemptToken = format >= introducedIn.attemptTokens ? fields.count() : attempt.fencingToken;
  if (hasBlame) Object.assign(attempt, { blame: fields.entries((value) => value) });
  return awaitsProgress ? Object.assign(attempt, { awaitsProgress }) : attempt;
}

function errorIn(value: unknown): TaskError {
  const field = Fields.named(value, 'an error');
  field('message').text();
  return value as TaskError;
}
