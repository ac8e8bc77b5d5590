/**
 * Notices that a replay takes another path than the run that it repeats. Delivering a recorded outcome has no effect outside, so a replay may
 * try an order that was not recorded. What the handler does next shows whether that has changed a decision. Each sign that it has is a
 * doubt, which the rest of the replay may resolve. While a doubt is open, nothing new runs and the task does not complete.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { markDivergence, type NamedOperation } from '../../../runtime/agent/attempts/divergence.ts';
import { isClaimed, operationOf, stepOf, type RecordedWork } from '../journal/history.ts';
import type { Doubt } from '../journal/replay-rule.ts';

/** An outcome that was delivered although work which had run beside it was missing. */
export interface Overtaking {
  /** The step or wait whose outcome it was. */
  readonly by: string;
  /** The missing work that may have won a race against it. */
  readonly rivals: readonly RecordedWork[];
}

export class Doubts {
  #doubts: Doubt[] = [];
  /** Since these, the handler has begun nothing. */
  #unconfirmed: Overtaking[] = [];
  /** For each rival that is still missing, what has overtaken it. */
  readonly #overtaken = new Map<RecordedWork, string>();
  /** Rivals that the handler reached in reaction to a later outcome, as the workers of a smaller pool do. */
  readonly #reordered = new Set<RecordedWork>();
  #beginnings = 0;

  get isInDoubt(): boolean {
    if (this.#doubts.length > 0) this.#doubts = this.#doubts.filter(({ isResolved }) => !isResolved());
    return this.#doubts.length > 0;
  }

  /** The error for the oldest open doubt, or null. `instead` is the first new work that the doubt holds. */
  refusal(instead: NamedOperation | null): ConclaveError | null {
    const doubt = this.isInDoubt ? this.#doubts[0] : undefined;
    if (doubt === undefined) return null;
    const { expected, error } = doubt;
    return expected === null ? error() : markDivergence(error(), { expected, instead });
  }

  /** Whether the handler has begun nothing since an overtaking of rivals, none of which is a plain timer. */
  get isUnconfirmed(): boolean {
    const rivals = this.#unconfirmed.flatMap((each) => each.rivals);
    return rivals.length > 0 && !rivals.some(({ isUnprompted }) => isUnprompted);
  }

  /** Whether an overtaking is unconfirmed, and none of its rivals had ended before this order. */
  precedesRivals(order: number): boolean {
    return (
      this.isUnconfirmed &&
      this.#unconfirmed.every(({ rivals }) => rivals.every((each) => each.order >= order))
    );
  }

  overtook(overtaking: Overtaking): void {
    if (overtaking.rivals.length > 0) this.#unconfirmed.push(overtaking);
    for (const rival of overtaking.rivals) this.#overtaken.set(rival, overtaking.by);
  }

  /**
   * Call when the handler begins recorded work, which normally confirms that it is on the recorded path. `prompt` is what led to it: the
   * outcome of work that a deployment added, another outcome, or I/O outside steps.
   */
  beganRecorded(entry: RecordedWork, prompt: 'added' | 'end' | 'none'): void {
    this.#beginnings += 1;
    if (this.#overtaken.size === 0) return;
    this.#unconfirmed = [];
    const by = this.#overtaken.get(entry);
    this.#overtaken.delete(entry);
    if (by !== undefined && prompt === 'end') this.#reordered.add(entry);
    // A plain timer had come first, and nothing can show that its order did not matter.
    if (by !== undefined && entry.isUnprompted) this.#doubtOrder(entry, by, () => false);
    // The work that the winner led to now follows from the loser, perhaps with other arguments.
    const { cause } = entry;
    const instead =
      cause === undefined || cause.state === 'done' || prompt === 'added'
        ? undefined
        : this.#overtaken.get(cause);
    if (cause !== undefined && instead !== undefined)
      this.#doubtOrder(cause, instead, () => this.#reordered.has(cause));
  }

  /** Call when the handler begins new work, withdraws a wait or ends. Right after an overtaking, that may be the loser's branch. */
  beganNew(): void {
    this.#beginnings += 1;
    if (this.#unconfirmed.length === 0) return;
    for (const { by, rivals } of this.#unconfirmed.splice(0))
      for (const rival of rivals)
        this.#doubtOrder(rival, by, () => [rival, ...rival.followers].every(isClaimed));
  }

  /** Call before delivering an outcome that led to further work. If it now leads to nothing, another branch has taken its place as the winner. */
  expectReaction(end: RecordedWork, missing: RecordedWork): void {
    const before = this.#beginnings;
    this.doubt(
      `${stepOf(end)} ended while ${stepOf(missing)} was still open, and the replay goes on without waiting for either`,
      missing,
      () => this.#beginnings > before,
    );
  }

  /** Call when a plain timer leads to the new work `by` before this outcome is delivered. The timer has won no race if the outcome leads to what it did before. */
  expectFollowers(end: RecordedWork, by: string): void {
    const what = `I/O outside steps or a timer led to ${by} before the replay reached the end of ${stepOf(end)}`;
    this.doubt(
      what,
      { ...end, isUnprompted: true },
      () => end.state === 'done' && end.followers.every(isClaimed),
    );
  }

  /** `what` says how the replay differs from the run, in the code around `place`. */
  doubt(what: string, place: RecordedWork, isResolved: () => boolean): void {
    const expected = place.isUnprompted ? null : operationOf(place);
    this.#doubts.push({ isResolved, expected, error: () => refusal(what, place) });
  }

  raise(doubt: Doubt): void {
    this.#doubts.push(doubt);
  }

  #doubtOrder(rival: RecordedWork, by: string, isResolved: () => boolean): void {
    const what = rival.isUnprompted
      ? `I/O outside steps or a timer led to ${stepOf(rival)} before ${by} ended, and the replay did not reach it in time`
      : `${stepOf(rival)} ended before ${by}, and the replay does not reach it in that order`;
    this.doubt(what, rival, isResolved);
  }
}

function refusal(what: string, missing: RecordedWork): ConclaveError {
  const remedy = missing.isUnprompted
    ? 'put the I/O into a step, and use sleep or timeoutMs instead of a timer'
    : `keep the earlier code around ${stepOf(missing)} for tasks that have begun, as with startVersion, and retry the task`;
  return new ConclaveError('CONFLICT', `${what}, so it could reverse what the run has decided; ${remedy}`);
}
