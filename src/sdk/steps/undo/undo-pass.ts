/**
 * Runs undos one at a time, each as a step. The handler does not see them, so they have no place in its history: one that has a result is
 * skipped. One that has failed is skipped only until the run has failed for it, so that a retry runs it again.
 */
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { undoNameOf } from '../../../domain/workflows/undos.ts';
import { restored, storedError } from '../../../values/errors/stored-error.ts';
import { classify } from '../../../values/errors/classify.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import type { Journal } from '../journal/journal.ts';
import type { End, Operation, StepTry } from '../journal/operation.ts';
import { recordPause } from '../journal/try-records.ts';
import { step, stepKeyOf } from '../kinds/step.ts';
import type { StepInfo, StepOptions } from '../steps.ts';
import { ownRole, type Declaration } from '../journal/declaration.ts';

const FAILED_RECORD = '(failed undos)';
const NAMES_LISTED = 5;

interface Failed {
  readonly names: readonly string[];
  /** The stored error of the first. */
  readonly error: unknown;
}

interface Due {
  readonly name: string;
  readonly run: (info: StepInfo) => unknown;
}

const undoOptions = { [ownRole]: 'undoes' } as StepOptions;

export class UndoPass {
  isBeginning = false;
  /** No undo has begun before the one that begins now. */
  isFirst = true;
  readonly #journal: Journal;
  /** The next one last. */
  readonly #due: Due[];
  #failed: Failed | null;

  /** `operations` is in the order of their beginnings. */
  constructor(journal: Journal, operations: readonly Operation[]) {
    this.#journal = journal;
    this.#due = operations.flatMap((each) => undosOf(journal, each));
    this.#failed = (journal.attempt.saved.get(FAILED_RECORD)?.value as Failed | undefined) ?? null;
  }

  /** Begins the next undo, and returns false if none is left. */
  beginNext(): boolean {
    const journal = this.#journal;
    for (let due; (due = this.#due.pop()) !== undefined;) {
      const { name, run } = due;
      if (journal.records.get(name)?.kind === 'step' || this.#failed?.names.includes(name) === true) continue;
      this.isBeginning = true;
      void step(journal, journal.keyId(), name, run, undoOptions);
      this.isBeginning = this.isFirst = false;
      return true;
    }
    return false;
  }

  /** Call when an undo has no tries left. Returns its end, which is no failure for the handler. */
  failed(operation: Operation, error: unknown): End {
    const { name, running } = operation;
    const tries = running?.try?.number ?? 1;
    const { names = [], error: first = storedError(error) } = this.#failed ?? {};
    operation.tryCount = { uncounted: tries };
    const pause = { until: this.#journal.attempt.now(), thrown: error, class: classify(error) };
    recordPause(this.#journal, running as StepTry, tries, pause);
    this.#store({ names: [...names, name], error: first });
    return { outcome: { value: undefined }, record: null, stored: 'lazily' };
  }

  /** Call when none is left. Fails the run if an undo has failed, and returns whether it did. */
  failIfIncomplete(): boolean {
    if (this.#failed === null) return false;
    const { attempt, outbox } = this.#journal;
    const { names, error } = this.#failed;
    const cause = restored(error);
    this.#store(null);
    void outbox.flush();
    const what = `${namesAndRest(names, names.length, NAMES_LISTED)} failed: ${errorMessage(cause)}`;
    void attempt.fail(new Error(`${what}; a retry continues the undos`), {
      step: names[0] as string,
      isCleanup: true,
      isExhausted: true,
      isFinal: true,
    });
    return true;
  }

  #store(value: Failed | null): void {
    this.#failed = value;
    const record = { name: FAILED_RECORD, kind: recordKinds.part, value };
    this.#journal.outbox.add({ values: [record] }, 'beforeEffects');
  }
}

function undosOf(journal: Journal, operation: Operation): Due[] {
  const { undo, targets, result, generation } = operation.behaviour.declared as Required<Declaration>;
  const own = [{ name: operation.name, fields: () => ({ result }) }];
  return ((targets as Declaration['targets'])?.(operation) ?? own).map(({ name, fields }) => {
    const stepKey = stepKeyOf(journal.keyId(), generation, name);
    return {
      name: undoNameOf(name, operation.use),
      run: async (info) => await undo(Object.assign(info, await fields(), { stepKey }) as never),
    };
  });
}
