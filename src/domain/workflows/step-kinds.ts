/** The kinds of step. The SDK, the outline, the command and the console all follow this table. */
import { counted } from '../../lib/counted.ts';
import { mayHaveActed, type FailureClass } from '../base/failure-class.ts';
import { isRecord } from '../base/fields.ts';

/** A saved record as a reader has it. Any task may save other shapes, so none is trusted. */
export interface ShownRecord {
  /** Null if it is too long for a preview. */
  readonly value: unknown;
  /** The value as JSON, or its beginning. */
  readonly line: string;
  readonly isOpen: boolean;
  /** It has no journal entry. */
  readonly isEarlier: boolean;
  /** A leading numeric field, which a preview has too. */
  readonly numberIn: (field: 'count') => number | null;
}

interface StepKindRow {
  /** What the task suspends for, or null if it is not a wait. The record of a wait for `time` begins with `until`. */
  readonly waitsFor: 'time' | 'children' | 'vote' | 'message' | 'answer' | null;
  /** What becomes of it if it is open when the handler returns. */
  readonly atReturn: 'finished' | 'finishedIfUnawaited' | 'withdrawn';
  /** Its result, in one line. */
  readonly summary: (record: ShownRecord) => string;
}

const nothing = (): string => '';

function textIn(value: unknown, field: string): string {
  const text = isRecord(value) ? value[field] : undefined;
  return typeof text === 'string' ? text : '';
}

export const stepKinds = {
  step: {
    waitsFor: null,
    atReturn: 'finishedIfUnawaited',
    summary: ({ isOpen, value, line }) => (isOpen ? textIn(value, 'error') : line),
  },
  sleep: { waitsFor: 'time', atReturn: 'withdrawn', summary: nothing },
  call: {
    waitsFor: 'children',
    atReturn: 'finishedIfUnawaited',
    summary: ({ numberIn }) => counted(numberIn('count') ?? 0, 'task'),
  },
  ask: {
    waitsFor: 'vote',
    atReturn: 'withdrawn',
    summary: ({ value, line }) => textIn(value, 'status') || (/"status":"(\w+)"/.exec(line)?.[1] ?? ''),
  },
  receive: { waitsFor: 'message', atReturn: 'withdrawn', summary: receiveSummary },
  start: { waitsFor: null, atReturn: 'finished', summary: ({ value }) => textIn(value, 'id') },
  send: { waitsFor: null, atReturn: 'finished', summary: nothing },
  request: {
    waitsFor: 'answer',
    atReturn: 'finishedIfUnawaited',
    summary: ({ isOpen, line }) => (isOpen ? '' : line),
  },
  outcome: { waitsFor: 'answer', atReturn: 'withdrawn', summary: ({ isOpen, line }) => (isOpen ? '' : line) },
  cancel: { waitsFor: null, atReturn: 'finished', summary: nothing },
  cancelReminder: { waitsFor: null, atReturn: 'finished', summary: nothing },
  reply: { waitsFor: null, atReturn: 'finished', summary: nothing },
} as const satisfies Record<string, StepKindRow>;

export type StepKind = keyof typeof stepKinds;

export function isStepKind(kind: string | null | undefined): kind is StepKind {
  return Object.hasOwn(stepKinds, kind ?? '');
}

/** Null also for a kind of record that is not a step's. */
export function waitOf(kind: string | null | undefined): StepKindRow['waitsFor'] {
  return isStepKind(kind) ? stepKinds[kind].waitsFor : null;
}

export function isWait(kind: string | null | undefined): boolean {
  return waitOf(kind) !== null;
}

/** Whether it does something, as a step, `call` or `send` does, and does not only wait. */
export function hasEffect(kind: string | null | undefined): boolean {
  return isStepKind(kind) && stepKinds[kind].atReturn !== 'withdrawn';
}

/** Whether the leader performs it in the entry that stores its first record, as it does a `send`. So any record of it proves its effect. */
export function isDoneOnceStored(kind: string | null | undefined): boolean {
  return isStepKind(kind) && stepKinds[kind].atReturn === 'finished';
}

/** The field that a refusal names if the message has passed every check, and its sender is to hold it. */
export const HOLD_FIELD = 'hold';

/** Whether its result is what someone outside has decided. */
export function isAnswer(kind: string | undefined): boolean {
  return kind === 'receive' || kind === 'ask';
}

/** The kinds of the other values that the SDK saves. */
export const recordKinds = {
  /** A step that has begun and not ended: its tries so far. */
  try: 'try',
  /** A failure that the handler has gone on from. */
  failure: 'failure',
  /** What does not fit into a step's own record, such as outcomes or a message; and notes for the replay. */
  part: 'part',
  /** The state of a statechart's instance, which is no step. This is also its name. */
  machine: 'machine',
} as const;

/** The name of the part that says with which `values` a task has begun. A task that has it may have records with marks. */
export const VALUES_RECORD = '(values)';

export interface ValuesRecord {
  readonly isExact: boolean;
  /** Stands for `isExact` in a record that was saved in format 9. */
  readonly isExactByDefault?: true;
  /** The steps of a wrapper around the handler, which it began before the type had told its `values`. */
  readonly outside: readonly string[];
}

/** Once a task has saved this, it goes only to agents that announce `exactValues`, even after the record is removed. */
export function valuesRecordOf(value: ValuesRecord): { name: string; kind: string; value: ValuesRecord } {
  return { name: VALUES_RECORD, kind: recordKinds.part, value };
}

export function isValuesRecord({
  name,
  kind,
}: {
  readonly name: string;
  readonly kind?: string | undefined;
}): boolean {
  return kind === recordKinds.part && name === VALUES_RECORD;
}

/** A workflow that has saved this part has acted on type marks, so an agent that ignores them would replay it with other values. */
export function isTypeMarksRecord({ name, kind }: Parameters<typeof isValuesRecord>[0]): boolean {
  return kind === recordKinds.part && name === '(marks)';
}

/** A workflow that has saved this part has acted on the type marks of the feature `extendedMarks`. */
export function isExtendedMarksRecord({ name, kind }: Parameters<typeof isValuesRecord>[0]): boolean {
  return kind === recordKinds.part && name === '(extended marks)';
}

/** The part that a run of format 9 has saved if its type had `cleanup: false`. */
export const NO_CLEANUP_RECORD = '(no cleanup)';

/** The part that a run saves if an effect after a failure has waited in vain for earlier work. */
export const OVERTAKEN_RECORD = '(overtaken)';

/** The value of a step's record before its outcome. The journal entry counts the tries that have failed. */
export interface TryRecord {
  readonly use: number;
  readonly generation: number;
  /** Ledger time of the next try. */
  readonly until?: number;
  /** Why the last one failed. */
  readonly error?: string;
  /** The class of that error. Default `other`. */
  readonly class?: FailureClass;
  /** The worst class of all failed tries: see `worstClassIn`. */
  readonly worst?: FailureClass;
  /** How many retries it has after the next try, up to 99. */
  readonly retriesLeft?: number;
  /** Ledger time at which the first try that counts has failed. */
  readonly since?: number | undefined;
  /** How many of the failed tries do not count: the extra ones, and those before a manual retry. */
  readonly uncounted?: number | undefined;
  /** How many of the latest tries, in a row, were invalid requests. */
  readonly invalid?: number | undefined;
  /** The pause is from `retryAfter` or an explicit backoff, and so does not end early. */
  readonly isFixed?: true;
  /** The pause is from `retryAfter`. */
  readonly isAsked?: true;
  /** A try has begun, and has not failed. If a later attempt finds this, that try was cut off, and may have had its effect. */
  readonly isRunning?: true;
  /** An earlier try was cut off, or has left its outcome unknown, so a cancellation lets the step go on until its outcome is known. */
  readonly isCutOff?: true;
  /** The step has `atMostOnce`. */
  readonly isOnce?: true;
}

/**
 * What a record in its stored form says of a step with `atMostOnce`: that it is `running`, or is `stopped` because it has failed or has not
 * begun after all. Null for any other record. A quote within a JSON string is escaped, so the text of an error cannot match.
 */
export function onceStateOf({
  kind,
  value,
}: {
  readonly kind?: string | undefined;
  readonly value?: unknown;
}): 'running' | 'stopped' | null {
  if (kind !== recordKinds.try || typeof value !== 'string' || !value.includes('"isOnce":true')) return null;
  return value.includes('"isRunning":true') ? 'running' : 'stopped';
}

/** The `retriesLeft` of a stored record of tries. Without it, the next try may be the last. A quote within a JSON string is escaped, so an error cannot match. */
export function retriesLeftIn(value: unknown): number {
  return typeof value === 'string' ? Number(/"retriesLeft":(\d+)/.exec(value)?.[1] ?? 0) : 0;
}

/** The `until` of a stored record of tries, or 0. */
export function nextTryIn(value: unknown): number {
  return typeof value === 'string' ? Number(/"until":([\d.]+)/.exec(value)?.[1] ?? 0) : 0;
}

/** Whether a cancellation gives a further try to the step with this stored record of a pause. True if the record is not in memory. */
export function getsLastTry(value: unknown): boolean {
  if (typeof value !== 'string' || value.includes('"isCutOff":true')) return true;
  const worst = /"worst":"(\w+)"/.exec(value)?.[1] ?? 'other';
  return worst === 'outcomeUnknown' || (mayHaveActed(worst) && !value.includes('"isAsked":true'));
}

export function isRunningTry(value: unknown): boolean {
  return isRecord(value) && value['isRunning' satisfies keyof TryRecord] === true;
}

/** Whether this value of a `try` record follows a failure. Without an error, it only announces a try, or retracts that announcement. */
export function followsFailedTry(value: unknown): boolean {
  return isRecord(value) && typeof value['error' satisfies keyof TryRecord] === 'string';
}

/** The worst class of the failed tries in a `try` record, or undefined if none has failed. A try that was stored without a class is `other`. */
export function worstClassIn(value: unknown, tries = 0): FailureClass | undefined {
  const worst = (value as TryRecord | null | undefined)?.worst;
  return worst ?? (tries > 0 || followsFailedTry(value) ? 'other' : undefined);
}

/** Precedes the name of a late branch's step if a later attempt had begun when the branch reached it. */
export const SUPERSEDED_PREFIX = '(in an earlier attempt) ';

export function failureName(step: string, use: number): string {
  return `${step} (failure ${use})`;
}

function receiveSummary({ value, line, isOpen, isEarlier }: ShownRecord): string {
  if (isOpen) return '';
  if (!isEarlier) return line;
  if (!isRecord(value)) return line.replace(/^\{"message":/, '');
  if (value['isTimedOut'] === true) return 'timed out';
  return 'part' in value ? 'a large message' : JSON.stringify(value['message'] ?? null);
}

/** Whether a saved value is the record of a step or wait, and not a checkpoint or a note. */
export function isRecordedWork({ kind }: { readonly kind?: string | undefined }): boolean {
  return kind !== undefined && kind !== recordKinds.part;
}
