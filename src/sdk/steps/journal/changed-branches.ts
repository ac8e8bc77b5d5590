/**
 * Notices that a replay takes a branch which contradicts work that has succeeded. Changed code may throw on a field that an old result
 * lacks, so that its `catch` refunds an order which has shipped. Or an added approval may time out, and reject an expense which is paid.
 * To the records, the refund and the rejection look like any added step. Only the handler's text shows that they run instead of a step that
 * has already run. The reverse happens too: an added fallback swallows a stored failure, and ships an order which has been refunded. Or a
 * raised limit leads past an approval, and pays an expense which has been rejected.
 *
 * A step that was cut off counts like one that has succeeded, if it has a record (`try-records.ts`).
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { hasEffect, isAnswer, isWait, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { usesCheckpoints } from '../../../runtime/agent/workflows/omission.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { areExclusive, type Alternative } from '../syntax/alternatives.ts';
import { isAmong, itemOf } from '../syntax/name-patterns.ts';
import { isClaimed, stepOf, type Doubt } from './divergence.ts';
import { wasCutOff, type History, type RecordedWork } from './history.ts';
import type { Operation } from './operation.ts';
import type { Replay } from './replay.ts';

export class ChangedBranches {
  readonly #attempt: WorkflowAttempt;
  readonly #alternatives: readonly Alternative[];
  readonly #isCancelled: boolean;
  /** Each `catch` or `finally` that has followed the failure of work which the run had too. */
  readonly #explained = new Set<Alternative>();
  /** The recorded effects that the replay had not reached when the handler last began new work. Null before that. */
  #missed: RecordedWork[] | null = null;
  /** Each `receive` and `ask` that the handler has begun. */
  readonly #answers: Operation[] = [];

  constructor(attempt: WorkflowAttempt, alternatives: readonly Alternative[]) {
    this.#attempt = attempt;
    this.#alternatives = alternatives;
    this.#isCancelled = attempt.cancellation !== null;
  }

  /** Call when the handler begins any work. */
  begun(operation: Operation): void {
    if (isAnswer(operation.kind)) this.#answers.push(operation);
  }

  /** Call when the handler begins work that has no record. `cause` is the end that it is reacting to. */
  beganNew(operation: Operation, cause: Operation | null, { history, divergence }: Replay): void {
    this.#missed = (this.#missed ?? effectsIn(history)).filter((each) => !isClaimed(each));
    const missed = this.#missed;
    if (missed.length === 0 || history.begunBy(operation.name) !== undefined) return;
    const doubts = this.#alternatives
      .flatMap((each) =>
        each.kind === 'catch'
          ? [
              this.#doubtEarlyCatch(operation, each, cause, history),
              doubtFallback(operation, each, cause, missed),
            ]
          : this.#doubtOtherBranch(operation, each, cause, history),
      )
      .filter((doubt) => doubt !== null);
    // A cancelled task cannot be retried, so a refusal would cost it its cleanup. The work throws `Cancelled` instead.
    if (this.#isCancelled) operation.contradictsRun = doubts.length > 0;
    else for (const doubt of doubts) divergence.raise(doubt);
  }

  /** Doubts new work in a `catch` or `finally`, if the replay has not reached an effect of its `try` block. */
  #doubtEarlyCatch(
    { kind, name }: Operation,
    alternative: Alternative,
    cause: Operation | null,
    history: History,
  ): Doubt | null {
    const item = itemOf(name, alternative.taken);
    if (item === null || isAmong(name, alternative.others) || this.#isExplained(alternative, cause))
      return null;
    // No later record shows that the code has gone on without a step that was cut off. The success of the work in its place does.
    const isReplaced = (effect: RecordedWork): boolean =>
      cause?.hasFailed === false && replacesCutOff(cause, effect, history);
    const missed = this.#missedAmong(alternative.skipped, item, alternative).find(
      (each) => !isReplaced(each),
    );
    if (missed === undefined) return null;
    // Another branch of a `Promise.all`, or a later round of a loop, may still reach it.
    return doubtOf(
      `the replay begins ${kind} ${name} in a catch or finally without reaching ${described(missed)}; if changed code throws before that, as on the older shape of a saved result, correct it or guard it`,
      () => isClaimed(missed),
    );
  }

  /**
   * Doubts new work on one side of a condition, if the run has had an effect on the other, and a decision was added or left out. Any other
   * change of a condition may be meant for open tasks too.
   */
  #doubtOtherBranch(
    { kind, name }: Operation,
    alternative: Alternative,
    cause: Operation | null,
    history: History,
  ): Doubt | null {
    const { taken, skipped } = alternative;
    const isInside = isAmong(name, taken);
    const item = itemOf(name, isInside ? taken : skipped);
    if (item === null) return null;
    for (const missed of this.#missedAmong(isInside ? skipped : taken, item, alternative)) {
      if (!this.#contradicts(name, missed, history)) continue;
      const decider = this.#addedDecision(missed, alternative, isInside ? cause : null, history);
      if (decider !== null)
        return doubtOf(
          `${decider} leads to ${kind} ${name} instead of ${described(missed)}; guard the new decision`,
          () => isClaimed(missed),
        );
      const answer = this.#answerFor(missed);
      if (answer !== undefined)
        return doubtOf(
          `the replay begins ${kind} ${name} without ${answer.name}, which has led to ${missed.name} instead; guard the changed condition`,
          () => isClaimed(answer) || isClaimed(missed),
        );
    }
    return null;
  }

  /**
   * Describes the decision that has led away from the missed effect. Any added `receive` or `ask` counts, and another added wait if it is the
   * `cause` of the branch. An added step may only read a switch between two ways of doing the same. So that counts, like a stored failure,
   * only if it is the cause of a branch that ends the handler.
   */
  #addedDecision(
    missed: RecordedWork,
    { kind }: Alternative,
    cause: Operation | null,
    history: History,
  ): string | null {
    const isNew = (each: Operation): boolean => each.isAdded || replacesCutOff(each, missed, history);
    if (kind === 'exit' && cause?.hasFailed === true && !cause.isAdded)
      return `the failure of ${cause.kind} ${cause.name}`;
    const isDirect = cause !== null && (kind === 'exit' || isWait(cause.kind)) && isNew(cause);
    const decider = isDirect
      ? cause
      : this.#answers.findLast((each) => each.state === 'settled' && isNew(each));
    return decider === undefined ? null : `the new ${decider.kind} ${decider.name}`;
  }

  /** The missed effects with one of these names that have ended or were cut off. `item` has the placeholders of the new work. */
  #missedAmong(names: readonly RegExp[], item: string, { kind, isInLoop }: Alternative): RecordedWork[] {
    // Fixed names say nothing of the round: a loop over states takes one branch after the other.
    if (kind === 'branch' && isInLoop && item === '') return [];
    // In a loop, the steps of later rounds still lie ahead, so only one with the same placeholders counts.
    const items = new Set<string | null>(isInLoop ? [item] : [item, '']);
    return (this.#missed ?? []).filter(
      (each) =>
        !each.isSkipped && (each.order < Infinity || wasCutOff(each)) && items.has(itemOf(each.name, names)),
    );
  }

  /** Whether this work and that effect exclude each other, and neither a repair nor a checkpoint explains the other path. */
  #contradicts(name: string, missed: RecordedWork, history: History): boolean {
    return (
      areExclusive(name, missed.name, this.#alternatives) &&
      !history.followsRepairedStep(missed) &&
      !usesCheckpoints(this.#attempt)
    );
  }

  /** The latest `receive` or `ask` that the replay has left out, and after which the run has chosen a branch with this effect. */
  #answerFor(effect: RecordedWork): RecordedWork | undefined {
    const branches = this.#alternatives.filter(
      ({ kind, taken }) => kind !== 'catch' && isAmong(effect.name, taken),
    );
    const precedesBranch = ({ name }: RecordedWork): boolean =>
      branches.some(({ taken }) => !isAmong(name, taken));
    let each = effect.cause;
    while (each !== undefined && !(isAnswer(each.saved.kind) && !isClaimed(each) && precedesBranch(each)))
      each = each.cause;
    return each;
  }

  /** Whether the handler has a reason to be in this `catch` or `finally` that is no change to its code. */
  #isExplained(alternative: Alternative, cause: Operation | null): boolean {
    if (cause?.hasFailed === true && !cause.isAdded) this.#explained.add(alternative);
    return this.#isCancelled || this.#explained.has(alternative);
  }
}

/** Doubts new work that swallows a failure for which the run has compensated. */
function doubtFallback(
  { kind, name }: Operation,
  { recovering, undoing, others }: Alternative,
  cause: Operation | null,
  missed: readonly RecordedWork[],
): Doubt | null {
  if (cause === null || !(cause.hasFailed || cause.isAdded) || !isAmong(name, recovering)) return null;
  const undone = missed.find(
    (each) => !isAmong(each.name, others) && isMissedAfterFailure(each, undoing, cause),
  );
  if (undone === undefined) return null;
  // The new work may be the next job of a limiter, while the failure's own branch still reaches the compensation.
  return doubtOf(
    `the new ${kind} ${name} goes on after a failure that has already led to ${undone.name}; guard the fallback`,
    () => isClaimed(undone),
  );
}

function doubtOf(what: string, isResolved: () => boolean): Doubt {
  return {
    isResolved,
    error: () => new ConclaveError('CONFLICT', `${what} with startVersion, and retry the task`),
  };
}

/** Once the replay has reached all entries, a long history need not be sorted. */
function effectsIn(history: History): RecordedWork[] {
  const entries = history.unclaimed === 0 ? [] : history.entries;
  return [
    ...entries.filter(({ saved }) => hasEffect(saved.kind)),
    ...history.unfinishedSteps.filter(wasCutOff),
  ];
}

/** Whether this work has ended after a step began that was cut off. If the run had got no further than that step, it is not marked as added. */
function replacesCutOff({ name }: Operation, effect: RecordedWork, history: History): boolean {
  return wasCutOff(effect) && (history.get(name)?.order ?? Infinity) > effect.after;
}

function described(effect: RecordedWork): string {
  return `${effect.name}, which ${wasCutOff(effect) ? 'was cut off and may have had its effect' : 'has succeeded'}`;
}

/** Whether the replay has delivered a failure, and has begun none of the `undoing` work that leads from there to this entry. */
function isMissedAfterFailure(entry: RecordedWork, undoing: readonly RegExp[], latest: Operation): boolean {
  let reached: RecordedWork | undefined = entry;
  while (reached?.state === 'unclaimed' && isAmong(stepOf(reached), undoing)) reached = reached.cause;
  if (reached === entry || reached?.state !== 'done') return false;
  // The record of a step's failure has a kind of its own. That of a failed child or request does not.
  return reached.saved.kind === recordKinds.failure || (latest.hasFailed && reached.name === latest.name);
}
