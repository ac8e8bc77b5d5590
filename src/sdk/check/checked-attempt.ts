/** An attempt that exists only in this process. It has a task's records, and no way to reach the fleet, so none of its writes is ever answered. */
import { FILLED_RECORD } from '../../values/kept-defaults.ts';
import { attemptNumbersOf } from '../../runtime/agent/attempts/running-task.ts';
import { SAVED_VALUE_BYTES_MAX } from '../../domain/base/workflow-bounds.ts';
import { FORMAT_LATEST } from '../../domain/base/format-table.ts';
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import type { Clock, Random, TimerHandle } from '../../ports.ts';
import { forever } from '../../runtime/agent/attempts/running-attempt.ts';
import { parsedMessage } from '../../runtime/agent/reports/stored-changes.ts';
import { AttemptValue, SavedRecord } from '../../runtime/agent/workflows/saved-values.ts';
import type { WorkflowAttempt } from '../../runtime/agent/workflows/workflow-attempt.ts';
import type { CheckedInput } from './read-input.ts';
import { timeIn } from '../../domain/base/ids.ts';

interface Host {
  readonly clock: Clock;
  readonly random: Random;
  readonly fail: (error: unknown) => void;
  readonly suspend: () => void;
  readonly abortSignal: WorkflowAttempt['abortSignal'];
}

export interface CheckedAttempt extends WorkflowAttempt {
  /** Lets nothing more begin, and stops the journal's timers. */
  end(reason: Error): void;
}

const nothing = (): void => undefined;

export function checkedAttemptOf({ assignment, durable, format }: CheckedInput, host: Host): CheckedAttempt {
  // A simulation skips no time past the timers of this clock. Otherwise a task could run to its end while its replay stalls.
  const clock = host.clock.ledgerClock ?? host.clock;
  const loadedAt = clock.now();
  const timers = new Set<TimerHandle>();
  let isEnding = false;
  const setTimer = (ms: number, run: () => void): (() => void) => {
    if (isEnding) return nothing;
    const timer = clock.setTimeout(
      () => {
        timers.delete(timer);
        run();
      },
      Math.max(0, ms),
    );
    timers.add(timer);
    return () => {
      timers.delete(timer);
      clock.clearTimeout(timer);
    };
  };
  const attempt: CheckedAttempt = {
    number: assignment.attempt,
    at: durable.at,
    now: () => Math.ceil(durable.at + clock.now() - loadedAt),
    generation: durable.generation ?? 0,
    logFailedTry: () => undefined,
    failingBehind: () => undefined,
    keySeed: assignment.keySeed,
    freshGeneration: assignment.freshGeneration ?? 0,
    startAt: assignment.startAt ?? timeIn(assignment.id),
    saved: new Map(durable.saved.map((each) => [each.name, new AttemptValue(new SavedRecord(each))])),
    messages: durable.messages.map(parsedMessage),
    open: new Set(durable.open),
    shown: durable.shown ?? 0,
    late: durable.late ?? null,
    cancellation: durable.cancellation ?? null,
    format,
    // The deployment may be what lets the fleet reach it.
    reachableFormat: FORMAT_LATEST,
    version: assignment.version ?? FIRST_VERSION,
    startVersion: assignment.startVersion ?? FIRST_VERSION,
    isLowered: assignment.isLowered === true,
    beforeRollback: assignment.beforeRollback,
    lostVersion: assignment.lostVersion,
    isSubmittedExact: assignment.isExact,
    charts: assignment.charts ?? [],
    numbers: attemptNumbersOf(assignment),
    fetchChart: () => Promise.resolve(undefined),
    instance: assignment.instance,
    changesBytesMax: SAVED_VALUE_BYTES_MAX,
    isSavedRead: false,
    isReplaying: true,
    interruption: null,
    supervisor: null,
    onCancellation: null,
    writer: null,
    failingPlace: null,
    runningSteps: null,
    // The rule of the check holds every step. Even a step that it did not hold would not call its function.
    isLeaving: false,
    shouldHandBack: true,
    handBack: forever,
    // A task waits for the record of its payload's defaults before it begins anything.
    commit: ({ values }) =>
      values?.every(({ name }) => name === FILLED_RECORD) === true ? Promise.resolve() : forever(),
    fetchMessages: forever,
    reportLate: nothing,
    freeSlot: nothing,
    tag: nothing,
    check: nothing,
    completeWith: nothing,
    blame: nothing,
    warn: nothing,
    listen: nothing,
    settleWithheld: nothing,
    tryEnded: nothing,
    suspend: () => (host.suspend(), forever()),
    fail: (error) => (host.fail(error), forever()),
    abortSignal: host.abortSignal,
    randomness: () => host.random.next(),
    afterMicrotasks: (run) =>
      host.clock.afterMicrotasks ? host.clock.afterMicrotasks(run) : void setTimer(0, run),
    expectRejections: () => host.clock.expectRejections?.(),
    setTimer: (ms, _clock, run) => setTimer(ms, run),
    get isEnding() {
      return isEnding;
    },
    end: (reason) => {
      isEnding = true;
      attempt.supervisor?.ended(reason);
      for (const timer of timers) clock.clearTimeout(timer);
    },
  };
  return attempt;
}
