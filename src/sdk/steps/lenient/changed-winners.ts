/**
 * Notices that changed code has given a race another winner, although the handler goes on with recorded work. That happens if the same
 * step follows both branches, as in `const winner = await race; await step('log', …)`. The record of that step names the outcome that led to
 * it, its cause. If the outcome of another branch leads to it now, that branch has won instead.
 *
 * The next item of a pool also follows whichever worker is free first. There the winner does not matter, so pools are left out.
 */
import { patternOf } from '../../../domain/workflows/step-names.ts';
import type { AddedWork } from './added-work.ts';
import type { Doubts } from './divergence.ts';
import { isClaimed, stepOf, type History, type RecordedWork } from '../journal/history.ts';

export class ChangedWinners {
  readonly #history: History;
  readonly #added: AddedWork;
  readonly #divergence: Doubts;
  /** Recorded work that the handler began before its cause was delivered, with the outcome that led to it instead. */
  readonly #early = new Map<RecordedWork, RecordedWork>();

  constructor(history: History, added: AddedWork, divergence: Doubts) {
    this.#history = history;
    this.#added = added;
    this.#divergence = divergence;
  }

  /** Call when the outcome of `prompt` leads the handler to the recorded work `entry`. */
  began(entry: RecordedWork, prompt: RecordedWork): void {
    const { cause } = entry;
    if (cause === undefined || cause === prompt || entry.isUnprompted) return;
    if (cause.state !== 'done') this.#early.set(entry, prompt);
    // The winner's branch has become longer: it is in an added wait, and the handler goes on without it.
    else if (this.#added.hasWaitAfter(cause.order) && this.#areRivals(cause, prompt, entry))
      this.#doubt(cause, prompt, () => false);
  }

  /** Call before delivering a recorded outcome. If its followers have begun without it, a losing branch may have become shorter. */
  delivering(end: RecordedWork): void {
    if (this.#early.size === 0) return;
    for (const follower of end.followers) {
      const prompt = this.#early.get(follower);
      if (prompt === undefined) continue;
      const isWhole = (): boolean => prompt.followers.every(isClaimed);
      if (!isWhole() && this.#areRivals(end, prompt, follower)) this.#doubt(end, prompt, isWhole);
    }
  }

  #doubt(winner: RecordedWork, loser: RecordedWork, isResolved: () => boolean): void {
    const what = `the run went on when ${stepOf(winner)} ended, and the replay goes on when ${stepOf(loser)} ends`;
    this.#divergence.doubt(what, winner, isResolved);
  }

  /** Whether two outcomes are in different branches, and `next` is not the next item of a pool. */
  #areRivals(one: RecordedWork, other: RecordedWork, next: RecordedWork): boolean {
    const [first, second] = [lineOf(one), lineOf(other)];
    if (first.has(other) || second.has(one)) return false;
    const pattern = patternOf(next.name);
    const branches = [...first, ...second].filter((each) => first.has(each) !== second.has(each));
    return (
      !branches.some(({ name }) => patternOf(name) === pattern) &&
      !this.#history.ranInSeveralBranches(next.name)
    );
  }
}

/** This work, its cause, the cause of that, and so on. */
function lineOf(work: RecordedWork): Set<RecordedWork> {
  const line = new Set([work]);
  for (const { cause } of line) if (cause !== undefined) line.add(cause);
  return line;
}
