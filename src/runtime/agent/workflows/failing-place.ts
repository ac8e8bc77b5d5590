/**
 * Says whether an attempt has got past the place where the previous one failed. Only then does a new step give the task its retries
 * back. Otherwise a step that is new in every attempt, such as a login that is named after it, would make the retries endless.
 */
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import type { SavedValue } from './workflow-attempt.ts';

export class FailingPlace {
  /** The step that failed, until it has ended. A crash, a time limit or an error outside steps names none. */
  #failed: string | undefined;
  #isFailedOpen = false;
  /** The step that was saved last, until the handler has asked for it again. The failure came after it. */
  #latest: string | undefined;

  constructor(failed: string | undefined, saved: ReadonlyMap<string, SavedValue>) {
    this.#failed = saved.get(failed ?? '')?.kind === 'step' ? undefined : failed;
    let highest = 0;
    for (const [name, { kind, journal }] of saved) {
      const order = journal?.order ?? 0;
      if (kind === 'step' && order >= highest) [this.#latest, highest] = [name, order];
    }
  }

  /** Call when the handler asks for a step, whether it runs or is replayed. */
  asked(step: string): void {
    if (step === this.#failed) this.#isFailedOpen = true;
    if (step === this.#latest) this.#latest = undefined;
  }

  /** Call with the changes of each commit, in order. */
  marked(changes: Changes, isSavedRead: boolean): Changes {
    // A handler that continues from what it reads in `saved` need not ask for its earlier steps.
    if (isSavedRead && this.#failed === undefined) return changes;
    const { values = [] } = changes;
    const ended = values.flatMap(({ name, kind, journal }) =>
      kind === recordKinds.try ? [] : kind === recordKinds.failure ? (journal?.of ?? name) : name,
    );
    if (this.#failed !== undefined && ended.includes(this.#failed)) {
      this.#failed = this.#latest = undefined;
      this.#isFailedOpen = false;
    }
    // An inner step takes the failing step itself further.
    const isInside = values.some(
      ({ kind, journal }) => kind === 'step' && journal?.isInner === true && journal.of === this.#failed,
    );
    const isPast = (!this.#isFailedOpen || isInside) && this.#latest === undefined;
    return isPast || !values.some(({ kind }) => kind === 'step')
      ? changes
      : { ...changes, keepsFailures: true };
  }
}
