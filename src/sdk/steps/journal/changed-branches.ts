/**
 * Notices that a replay takes a branch which contradicts work that has succeeded. Changed code may throw on a field that an old result
 * lacks, so that its `catch` refunds an order which has shipped. Or an added approval may time out, and reject an expense which is paid.
 * To the records, the refund and the rejection look like any added step. Only the handler's text shows that they run instead of a step that
 * has already run. The reverse happens too: an added fallback swallows a stored failure, and ships an order which has been refunded. Or a
 * raised limit leads past an approval, and pays an expense which has been rejected.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { hasEffect, isAnswer, isWait, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { areExclusive, type Alternative } from '../syntax/alternatives.ts';
import { isAmong, itemOf } from '../syntax/name-patterns.ts';
import { isClaimed, stepOf, type Doubt } from './divergence.ts';
import type { History, RecordedWork } from './history.ts';
import type { Operation } from './operation.ts';
import type { Replay } from './replay.ts';

export class ChangedBranches {
  readonly #attempt: WorkflowAttempt;
  readonly #alternatives: readonly Alternative[];
  readonly #isCancelled: boolean;
  /** Each `catch` or `finally` that has followed the failure of work which the run had too. */
  readonly #explained = new Set<Alternative>();

  constructor(attempt: WorkflowAttempt, alternatives: readonly Alternative[]) {
    this.#attempt = attempt;
    this.#alternatives = alternatives;
    this.#isCancelled = attempt.cancellation !== null;
  }

  /** Call when the handler begins work that has no record. `cause` is the end that it is reacting to. */
  beganNew(operation: Operation, cause: Operation | null, replay: Replay): void {
    const { history, divergence } = replay;
    if (history.unclaimed === 0 || history.begunBy(operation.name) !== undefined) return;
    const doubts = this.#alternatives.flatMap((each) =>
      [
        this.#doubtOtherBranch(operation, each, cause, replay),
        this.#doubtBypassedAnswer(operation, each, history),
        doubtFallback(operation, each, cause, history),
      ].filter((doubt) => doubt !== null),
    );
    // A cancelled task cannot be retried, so a refusal would cost it its cleanup. The work throws `Cancelled` instead.
    if (this.#isCancelled) operation.contradictsRun = doubts.length > 0;
    else for (const doubt of doubts) divergence.raise(doubt);
  }

  /** Doubts new work in a block that runs instead of work which has succeeded. */
  #doubtOtherBranch(
    { kind, name }: Operation,
    alternative: Alternative,
    cause: Operation | null,
    { history, paths }: Replay,
  ): Doubt | null {
    const item = itemOf(name, alternative.taken);
    if (item === null || isAmong(name, alternative.others)) return null;
    const decider = deciderOf(alternative, cause) ?? paths.addedAnswer;
    if (alternative.kind === 'catch' ? this.#isExplained(alternative, cause) : decider === undefined)
      return null;
    const missed = missedEffectsAmong(alternative.skipped, item, alternative, history).find(
      (each) => alternative.kind === 'catch' || this.#contradicts(name, each, history),
    );
    if (missed === undefined) return null;
    const what =
      alternative.kind === 'catch'
        ? `the replay begins ${kind} ${name} in a catch or finally without reaching ${missed.name}, which has succeeded; if changed code throws before that, as on the older shape of a saved result, correct it or guard it`
        : `${decider?.isAdded === true ? 'the new' : 'the failure of'} ${decider?.kind} ${decider?.name} leads to ${kind} ${name} instead of ${missed.name}, which has succeeded; guard the new decision`;
    // Another branch of a `Promise.all`, or a later round of a loop, may still reach it.
    return doubtOf(what, () => isClaimed(missed));
  }

  /** Doubts new work that runs instead of a block which the run has entered after a message or vote, if the replay has left that out. */
  #doubtBypassedAnswer({ kind, name }: Operation, alternative: Alternative, history: History): Doubt | null {
    if (alternative.kind === 'catch') return null;
    const { taken, skipped } = alternative;
    const [own, other] = isAmong(name, taken) ? [taken, skipped] : [skipped, taken];
    const item = itemOf(name, own);
    if (item === null) return null;
    const missed = missedEffectsAmong(other, item, alternative, history).find((each) =>
      this.#contradicts(name, each, history),
    );
    const answer = missed && this.#answerFor(missed);
    if (missed === undefined || answer === undefined) return null;
    return doubtOf(
      `the replay begins ${kind} ${name} without ${answer.name}, which has led to ${missed.name} instead; guard the changed condition`,
      () => isClaimed(answer) || isClaimed(missed),
    );
  }

  /** Whether this work and that effect exclude each other, and neither a repair nor a checkpoint explains the other path. */
  #contradicts(name: string, missed: RecordedWork, history: History): boolean {
    return (
      areExclusive(name, missed.name, this.#alternatives) &&
      !history.followsRepairedStep(missed) &&
      !this.#attempt.isSavedRead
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
  history: History,
): Doubt | null {
  if (cause === null || !(cause.hasFailed || cause.isAdded) || !isAmong(name, recovering)) return null;
  const undone = history.entries.find(
    (each) =>
      hasEffect(each.saved.kind) && !isAmong(each.name, others) && isMissedAfterFailure(each, undoing, cause),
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

/**
 * A changed condition may be meant for open tasks too, and an added step may read a switch between two ways of doing the same. So a branch
 * counts only after an added wait, or if it makes the handler end after an added step or a stored failure.
 */
function deciderOf({ kind }: Alternative, cause: Operation | null): Operation | undefined {
  if (cause === null) return undefined;
  const decides = kind === 'exit' ? cause.isAdded || cause.hasFailed : cause.isAdded && isWait(cause.kind);
  return decides ? cause : undefined;
}

/** The effects with one of these names that have ended, and that the replay has not reached. `item` has the placeholders of the new work. */
function missedEffectsAmong(
  names: readonly RegExp[],
  item: string,
  { kind, isInLoop }: Alternative,
  history: History,
): RecordedWork[] {
  // Fixed names say nothing of the round: a loop over states takes one branch after the other.
  if (kind === 'branch' && isInLoop && item === '') return [];
  // In a loop, the steps of later rounds still lie ahead, so only one with the same placeholders counts.
  const items = new Set<string | null>(isInLoop ? [item] : [item, '']);
  return history.entries.filter(
    (each) =>
      !isClaimed(each) &&
      !each.isSkipped &&
      each.order < Infinity &&
      hasEffect(each.saved.kind) &&
      items.has(itemOf(each.name, names)),
  );
}

/** Whether the replay has delivered a failure, and has begun none of the `undoing` work that leads from there to this entry. */
function isMissedAfterFailure(entry: RecordedWork, undoing: readonly RegExp[], latest: Operation): boolean {
  let reached: RecordedWork | undefined = entry;
  while (reached?.state === 'unclaimed' && isAmong(stepOf(reached), undoing)) reached = reached.cause;
  if (reached === entry || reached?.state !== 'done') return false;
  // The record of a step's failure has a kind of its own. That of a failed child or request does not.
  return reached.saved.kind === recordKinds.failure || (latest.hasFailed && reached.name === latest.name);
}
