/**
 * What the history keeps of an ended call besides its argument: the task that sent it, and its steps without their results.
 *
 * `apply` makes the trace from the call's records, just before it removes them, so these rules are part of the format. The last outcomes of a
 * call never become records, since the same write would remove them. Its agent reports those as `lastSteps`.
 */
import { truncated } from '../../lib/cut-text.ts';
import { utf8Length } from '../../lib/utf8-length.ts';
import { given } from '../base/fields.ts';
import type { TaskId } from '../base/ids.ts';
import { isLargeValue, type NoValue, type StoredValue, type Stub } from '../base/stored-value.ts';
import { isDoneOnceStored, isStepKind, recordKinds } from './step-kinds.ts';
import type { SentMessage, WorkflowState } from './workflow-state.ts';
import type { CallStep, JournalEntry } from './workflows-model.ts';

/** The size of a trace as JSON. */
const TRACE_BYTES_MAX = 512;
const STEP_NAME_LENGTH_MAX = 60;
export const LAST_STEPS_MAX = 24;

export interface CallTrace {
  readonly sender?: TaskId;
  readonly steps?: readonly StepRow[];
  readonly hasMoreSteps?: true;
}

type StepRow = readonly [name: string, status: CallStep['status'], tookMs?: number];

interface StepRecord<Value> {
  readonly name: string;
  readonly value?: Value;
  readonly kind?: string | undefined;
  readonly tookMs?: number | undefined;
  readonly journal?: Pick<JournalEntry, 'order' | 'of' | 'mark'> | undefined;
}

/** By kind: how the JSON of a record begins if its operation has thrown. Only a `step` has a record of another kind for that. */
const failureTexts: Readonly<Record<string, RegExp>> = {
  request: /^\{"status":"(?!replied")/,
  call: /^\{[^[{]*"failure":/,
};

/** What an agent reports of the records that it has not stored when a call ends. */
export function lastStepsOf(records: readonly StepRecord<unknown>[]): CallStep[] {
  const steps = [...stepsIn(records, (value) => JSON.stringify(value)).values()].filter(
    (each) => each !== null,
  );
  const kept = new Set(byImportance(steps).slice(0, LAST_STEPS_MAX));
  return steps.filter((each) => kept.has(each));
}

/** Without `lastSteps`, the records may lack the outcomes of steps, so none is listed. */
export function traceOf(
  durable: WorkflowState,
  { number, from: sender }: SentMessage,
  lastSteps: readonly CallStep[] | undefined,
): CallTrace {
  if (lastSteps === undefined || durable.call !== number) return given({ sender });
  const steps = stepsIn<StoredValue | NoValue>(durable.saved.values(), startOfText);
  // The agent may have had no capacity for the outcome of such a step.
  if (lastSteps.length >= LAST_STEPS_MAX)
    for (const [name, step] of steps) if (step?.status === 'unfinished') steps.set(name, null);
  for (const step of lastSteps) steps.set(step.name, step);
  const known = [...steps.values()].filter((each) => each !== null);
  const rows = rowsWithin(TRACE_BYTES_MAX - jsonBytes({ sender, steps: [], hasMoreSteps: true }), known);
  const hasMore = rows.length < steps.size || lastSteps.length >= LAST_STEPS_MAX;
  return {
    ...given({ sender }),
    ...(rows.length > 0 && { steps: rows }),
    ...(hasMore && { hasMoreSteps: true }),
  };
}

/** By name, in the order of their first records. A step is null if its status is in a value that is not at hand. */
function stepsIn<Value>(
  records: Iterable<StepRecord<Value>>,
  textOf: (value: Value | undefined) => string | null,
): Map<string, CallStep | null> {
  const steps = new Map<string, CallStep | null>();
  for (const record of records) {
    const { kind, journal, tookMs } = record;
    if (!isStepKind(kind) && kind !== recordKinds.try && kind !== recordKinds.failure) continue;
    const name = (kind === recordKinds.failure ? journal?.of : undefined) ?? record.name;
    // A method may use the name of a failed step again.
    if (steps.get(name)?.status === 'done') continue;
    const status = statusOf(record, textOf);
    const hasDuration = tookMs !== undefined && status !== 'unfinished';
    steps.set(name, status && { name, status, ...(hasDuration && { tookMs: Math.round(tookMs) }) });
  }
  return steps;
}

function statusOf<Value>(
  { kind = '', journal, value }: StepRecord<Value>,
  textOf: (value: Value | undefined) => string | null,
): CallStep['status'] | null {
  const mark = journal?.mark;
  if (mark === 'timedOut') return 'timedOut';
  if (mark !== undefined) return mark === 'refused' ? 'failed' : 'unfinished';
  if (kind === recordKinds.failure) return 'failed';
  if (isDoneOnceStored(kind)) return 'done';
  if (kind === recordKinds.try || (journal !== undefined && journal.order === undefined)) return 'unfinished';
  const failureText = failureTexts[kind];
  if (failureText === undefined) return 'done';
  const text = textOf(value);
  if (text === null) return null;
  return failureText.test(text) ? 'failed' : 'done';
}

function startOfText(stored: StoredValue | NoValue): string | null {
  if (typeof stored === 'string') return stored;
  if (isLargeValue(stored)) return stored.preview;
  stored satisfies Stub | NoValue;
  return null;
}

/** The rows of the most important steps that fit, in the order of the steps. */
function rowsWithin(bytesMax: number, steps: readonly CallStep[]): StepRow[] {
  const rows = new Map<CallStep, StepRow>();
  let bytes = 0;
  for (const step of byImportance(steps)) {
    const name = truncated(step.name, STEP_NAME_LENGTH_MAX);
    const row: StepRow = step.tookMs === undefined ? [name, step.status] : [name, step.status, step.tookMs];
    bytes += jsonBytes(row) + ','.length;
    if (bytes > bytesMax) break;
    rows.set(step, row);
  }
  return steps.map((step) => rows.get(step)).filter((row) => row !== undefined);
}

const ranks: Readonly<Record<CallStep['status'], number>> = {
  failed: 0,
  timedOut: 0,
  unfinished: 1,
  done: 2,
};

/** Failures come first, and otherwise the latest steps, since those tell how the call has ended. */
function byImportance(steps: readonly CallStep[]): CallStep[] {
  return steps.toReversed().sort((a, b) => ranks[a.status] - ranks[b.status]);
}

function jsonBytes(value: unknown): number {
  return utf8Length(JSON.stringify(value));
}
