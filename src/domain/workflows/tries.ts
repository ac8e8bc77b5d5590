/**
 * Lists what happened in each try of a task. No single record has that. A step's record has the errors of its earlier tries and the
 * outcome of its last, the task's attempts have the errors that the handler did not catch, and the log lines are in the output. So this
 * file first collects the known ends of tries, and then gives each the log lines of the same try. The SDK, HTTP and the console share it.
 */
import { errorText } from '../base/error-text.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import { isUndoName } from './undos.ts';
import { recordKinds } from './step-kinds.ts';
import { failureLine, valueLine, type Saved } from './workflow-outline.ts';
import type { FailedTry } from './workflows-model.ts';

/** `unfinished`: it was cancelled, or its attempt ended first. `unknown`: only its log is still kept. */
export const tryStatuses = ['completed', 'failed', 'running', 'unfinished', 'unknown'] as const;

/** One call of a step's function or, if `step` is null, of the handler. */
export interface TaskTry {
  readonly step: string | null;
  /** Counts the tries of its step from 1. For the handler, the number of the attempt. */
  readonly number: number;
  readonly status: (typeof tryStatuses)[number];
  /** Ledger times, or null if they are not known. */
  readonly startedAt: number | null;
  readonly endedAt: number | null;
  /** The message of its error, which is truncated if it comes from the journal. */
  readonly error: string | null;
  /** Its latest 100 log lines, each followed by its fields as JSON. */
  readonly log: readonly string[];
  /** How many earlier lines are left out. */
  readonly omittedLines: number;
}

/** A log piece of a task's output. */
export interface LoggedLine {
  readonly attempt: number;
  readonly text: string;
  readonly fields?: object;
  readonly step?: string;
  /** Old records lack it. Then all that a step logs in one attempt is taken for one try. */
  readonly try?: { readonly number: number; readonly startedAt: number };
  readonly isRepeat?: true;
}

interface Attempt {
  readonly attempt: number;
  readonly assignedAt: number;
  readonly endedAt: number | null;
  readonly end: string | null;
  readonly error: { readonly message: string } | null;
  readonly blame?: { readonly step?: string; readonly isStored?: boolean } | undefined;
  readonly log?: string;
}

export interface TrySources {
  readonly attempts: readonly Attempt[];
  readonly saved: readonly (Saved & { readonly errors?: readonly FailedTry[] })[];
  readonly runningSteps?: { readonly names: readonly string[] } | undefined;
}

const LINES_MAX = 100;

/** The lines of one try, or those that an attempt has logged outside its steps. */
interface TryLog extends Pick<LoggedLine, 'attempt' | 'step' | 'try'> {
  readonly lines: string[];
  omitted: number;
}

export class TryLogs {
  readonly #logs = new Map<string, TryLog>();

  add({ text, fields, isRepeat, ...origin }: LoggedLine): void {
    if (isRepeat === true) return;
    const key = JSON.stringify([origin.attempt, origin.step, origin.try]);
    const log = getOrMake(this.#logs, key, (): TryLog => ({ ...origin, lines: [], omitted: 0 }));
    if (log.lines.push(fields === undefined ? text : `${text} ${JSON.stringify(fields)}`) <= LINES_MAX)
      return;
    log.lines.shift();
    log.omitted += 1;
  }

  /** In the order of their first lines. */
  values(): Iterable<TryLog> {
    return this.#logs.values();
  }
}

/** A try without its log. `number` is what the step's function was told, if that is known. */
interface Outcome extends Omit<TaskTry, 'number' | 'log' | 'omittedLines'> {
  readonly number: number | undefined;
  /** Whether this log of the same step can be its own. */
  readonly owns: (log: TryLog) => boolean;
  /** The end of its attempt's log, which is stored with a failure even if the output is not. */
  readonly tail?: string | undefined;
}

/** Oldest first. */
export function listTries(sources: TrySources, logs = new TryLogs()): TaskTry[] {
  const unclaimed = new Map<string | null, TryLog[]>();
  const logged = new Set<number>();
  for (const log of logs.values()) {
    getOrMake(unclaimed, log.step ?? null, () => []).push(log);
    logged.add(log.attempt);
  }
  // Those that can identify their log exactly choose first.
  const outcomes = [...earlierTries(sources), ...lastTries(sources), ...attemptTries(sources, logged)];
  const tries = outcomes.map((outcome) => {
    const candidates = unclaimed.get(outcome.step) ?? [];
    const index = candidates.findLastIndex(outcome.owns);
    return joined(outcome, index < 0 ? undefined : candidates.splice(index, 1)[0]);
  });
  unclaimed.delete(null);
  for (const left of unclaimed.values())
    for (const [index, log] of left.entries())
      tries.push(joined(unrecorded(log, left[index + 1], sources), log));
  return numbered([...tries, ...silentlyRunning(sources, tries)]);
}

function joined({ owns: _, tail, ...outcome }: Outcome, log: TryLog | undefined): TaskTry {
  return {
    ...outcome,
    number: outcome.number ?? log?.try?.number ?? 1,
    startedAt: log?.try?.startedAt ?? outcome.startedAt,
    log: log?.lines ?? tail?.split('\n') ?? [],
    omittedLines: log?.omitted ?? 0,
  };
}

/** A retry of the task repeats the number of a step's last try, and so does a pause that uses no retry. A reader expects them to rise. */
function numbered(tries: readonly TaskTry[]): TaskTry[] {
  const timeOf = ({ startedAt, endedAt, status }: TaskTry): number =>
    startedAt ?? endedAt ?? (status === 'running' ? Number.MAX_SAFE_INTEGER : 0);
  const latest = new Map<string | null, number>();
  return tries
    .toSorted((a, b) => timeOf(a) - timeOf(b))
    .map((each) => {
      const number = Math.max(each.number, (latest.get(each.step) ?? 0) + 1);
      latest.set(each.step, number);
      return { ...each, number };
    });
}

function stepOf({ name, kind, step }: Saved): string {
  return kind === recordKinds.failure ? (step ?? name) : name;
}

/** The tries that the step itself has followed with another. A stored failure repeats the errors in the record of the tries. */
function earlierTries({ saved }: TrySources): Iterable<Outcome> {
  const found = new Map<string, Outcome>();
  for (const record of saved)
    for (const { at, number, startedAt = null, ...error } of record.errors ?? []) {
      const step = stepOf(record);
      const owns = (log: TryLog): boolean => log.try?.startedAt === startedAt && log.try.number === number;
      const outcome = {
        step,
        number,
        status: 'failed',
        startedAt,
        endedAt: at,
        error: errorText(error),
        owns,
      } as const;
      found.set(`${at} ${number ?? 0} ${step}`, outcome);
    }
  return found.values();
}

/** The tries whose result or failure is saved. */
function lastTries({ saved, attempts }: TrySources): Outcome[] {
  return saved.flatMap((record): Outcome | [] => {
    const { kind, mark, tries = 1, errors, endedAt = record.at, startedAt = null } = record;
    if ((kind !== 'step' && kind !== recordKinds.failure) || endedAt === null) return [];
    const error = kind === 'step' ? null : failureLine(valueLine(record));
    // The logs of the attempts that were over by then belong to other tries. An agent rounds its time up by as much as a millisecond.
    const { attempt = 0 } = attempts.findLast((each) => (each.endedAt ?? Infinity) < endedAt - 1) ?? {};
    return {
      step: stepOf(record),
      number: tries,
      status: mark !== undefined ? 'unfinished' : error === null ? 'completed' : 'failed',
      // The record has the start of the first try.
      startedAt: tries === 1 && errors === undefined ? startedAt : null,
      endedAt,
      error,
      owns: ({ try: its, attempt: loggedIn }) =>
        loggedIn > attempt && (its === undefined || (its.number === tries && its.startedAt <= endedAt + 1)),
    };
  });
}

const statusAtEnd: Readonly<Record<string, TaskTry['status']>> = {
  completed: 'completed',
  failed: 'failed',
  timedOut: 'failed',
  lost: 'failed',
};

/** Each attempt of a plain task is a try. Of a workflow, only those that failed are: of the step that threw, or else of the handler. */
function attemptTries({ attempts, saved, runningSteps }: TrySources, logged: ReadonlySet<number>): Outcome[] {
  const isPlain =
    saved.length === 0 &&
    runningSteps === undefined &&
    attempts.every(({ blame }) => blame?.step === undefined);
  return attempts.flatMap(({ attempt, assignedAt, endedAt, end, error, blame, log }): Outcome | [] => {
    // A cancelled attempt has an error only if its cleanup has failed.
    const outcome = end === 'cancelled' && error !== null ? 'failed' : end;
    const status = outcome === null ? 'running' : (statusAtEnd[outcome] ?? 'unfinished');
    if ((!isPlain && status !== 'failed') || blame?.isStored === true) return [];
    const step = blame?.step ?? null;
    // The record of an undo has its last try too.
    if (step !== null && isUndoName(step)) return [];
    return {
      step,
      number: step === null ? attempt : undefined,
      status,
      startedAt: step === null ? assignedAt : null,
      endedAt,
      error: error?.message ?? (end === 'lost' ? 'its agent was lost' : null),
      owns: (each) => each.attempt === attempt,
      tail: logged.has(attempt) ? undefined : log,
    };
  });
}

/** A try that is known only by its log. `next` is the following such try of its step. */
function unrecorded(log: TryLog, next: TryLog | undefined, { attempts }: TrySources): Outcome {
  const { end, assignedAt = null } = attempts.find(({ attempt }) => attempt === log.attempt) ?? {};
  const isCutOff = end !== undefined && end !== 'suspended' && end !== 'completed' && end !== 'failed';
  const status =
    !isCutOff || next?.attempt === log.attempt ? 'unknown' : end === null ? 'running' : 'unfinished';
  return { ...blank, step: log.step ?? null, status, startedAt: assignedAt };
}

const blank = { number: undefined, startedAt: null, endedAt: null, error: null, owns: () => false } as const;

/** The running steps that have logged nothing. A heartbeat may be older than a step's end. */
function silentlyRunning({ runningSteps }: TrySources, known: readonly TaskTry[]): TaskTry[] {
  const isListed = (name: string): boolean =>
    known.some(({ step, status }) => step === name && (status === 'running' || status === 'completed'));
  const names = runningSteps?.names.filter((name) => !isListed(name)) ?? [];
  return names.map((step) => joined({ ...blank, step, status: 'running' }, undefined));
}
