/** Gives a handler what earlier attempts have recorded, and keeps the output that they have written from being repeated. */
import type { JournalEntry } from '../../../domain/workflows/workflows-model.ts';
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { ConclaveError } from '../../../domain/base/errors.ts';
import { isRecord } from '../../../domain/base/fields.ts';
import { duration } from '../../../lib/duration.ts';
import type { WorkflowAttempt, SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { GRACE_MS, type Delivery } from './delivery.ts';
import { replayedOutcome } from './ends.ts';
import type { FailureRecord, Failures } from './failures.ts';
import type { History, RecordedEnd } from './history.ts';
import type { Operation, Settlement } from './operation.ts';
import type { Recorder } from './recorder.ts';
import { unmatchedClassOf } from '../errors/stored-error.ts';

/** What the journal notes of an end that the handler is given. */
export type GivenEnd = { readonly [Field in 'order' | 'mark' | 'message']?: JournalEntry[Field] | undefined };

/** What the replay needs of its journal. */
interface ReplayHost {
  readonly attempt: WorkflowAttempt;
  readonly history: History;
  readonly recorder: Recorder;
  readonly delivery: Delivery;
  readonly failures: Failures;
  readonly open: ReadonlySet<Operation>;
  readonly delivered: number;
  give(operation: Operation, outcome: Settlement, entry: GivenEnd): void;
  fail(error: unknown, operation: Operation): Promise<never>;
}

export class Replay {
  readonly #journal: ReplayHost;

  constructor(journal: ReplayHost) {
    this.#journal = journal;
  }

  /** The record of a step's tries belongs to one use of its name, and to one run of the task. */
  recordOf(operation: Operation, name: string): SavedValue | undefined {
    const saved = this.#journal.recorder.savedUnder(name);
    if (saved?.kind !== recordKinds.try) return saved;
    const { use, generation } = saved.value as { readonly use?: number; readonly generation?: number };
    return use === operation.use && generation === this.#journal.attempt.generation ? saved : undefined;
  }

  /** Output between two steps is withheld until it is known whether an earlier attempt has written it. */
  begun(isRecorded: boolean): void {
    const { attempt, history } = this.#journal;
    if (isRecorded) this.#journal.delivery.renewGrace();
    if (!attempt.isReplaying) return;
    const isNew = !isRecorded && history.isAtEnd(this.#journal.delivered);
    attempt.settleWithheld(isNew);
    attempt.isReplaying = !isNew;
  }

  goLive(): void {
    const { attempt } = this.#journal;
    if (!attempt.isReplaying) return;
    attempt.settleWithheld(false);
    attempt.isReplaying = false;
  }

  ask(operation: Operation, name: string, saved: SavedValue): void {
    const isInner = operation.scope !== null || saved.journal?.isInner === true;
    const recorded = this.#journal.history.ask(name, operation);
    operation.hasRecordedEnd = true;
    if (recorded === null && !isInner) {
      const late = `step ${operation.name} was not asked for within ${duration(GRACE_MS)} of the work that ran beside it, and counted as removed`;
      void this.#journal.fail(
        new ConclaveError('CONFLICT', `${late}; put the I/O or timer that comes before it into a step`),
        operation,
      );
      return;
    }
    if (recorded !== null && isInner) this.#journal.history.delivered(recorded);
    const known = (outcome: Settlement): void => {
      if (recorded === null || isInner) this.#give(operation, saved, outcome);
      else recorded.outcome = outcome;
    };
    const outcome = replayedOutcome(saved, operation);
    if (!(outcome instanceof Promise)) known(outcome);
    else
      outcome.then(
        (found) => {
          known(found);
          this.#journal.delivery.poke();
        },
        (error: unknown) => void this.#journal.fail(error, operation),
      );
  }

  deliver(recorded: RecordedEnd): void {
    const { attempt, history } = this.#journal;
    const { saved, order } = recorded;
    const operation = recorded.operation as Operation;
    history.delivered(recorded);
    attempt.settleWithheld(false);
    attempt.isReplaying = history.hasMoreAfter(order);
    this.#journal.delivery.poke();
    if (this.#journal.open.has(operation)) this.#give(operation, saved, recorded.outcome as Settlement);
  }

  #give(operation: Operation, saved: SavedValue, outcome: Settlement): void {
    const { name } = operation;
    const { journal } = saved;
    if ('error' in outcome && journal !== undefined && journal.mark !== 'withdrawn')
      this.#journal.failures.replayed(name, outcome.error);
    if (saved.kind === recordKinds.failure) {
      const { next } = saved.value as FailureRecord;
      // Other code may rightly ask for other steps.
      const isSameCode =
        this.#journal.attempt.version === this.#journal.attempt.startVersion &&
        !this.#journal.attempt.isLowered &&
        operation.scope === null;
      this.#journal.failures.expect({
        step: name,
        next,
        lostClass: () => (isSameCode && 'error' in outcome ? unmatchedClassOf(outcome.error) : null),
      });
    }
    this.#journal.give(operation, outcome, journal ?? {});
  }
}

/** When a wait began that has no journal entry. */
export function sinceIn(saved: SavedValue | undefined): number | undefined {
  const since = isRecord(saved?.value) && saved.kind !== 'step' ? saved.value['since'] : undefined;
  return typeof since === 'number' ? since : undefined;
}
