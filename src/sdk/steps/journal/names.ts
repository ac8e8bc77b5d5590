/** The names that an attempt has used, and the room for their records. */
import { tooManyValuesText, type WorkflowBounds } from '../../../domain/base/workflow-bounds.ts';
import { ConclaveError, invalidField, type ErrorCode } from '../../../domain/base/errors.ts';
import { recordKinds, type StepKind, isWait } from '../../../domain/workflows/step-kinds.ts';
import { DoNotRetry } from '../../../runtime/agent/attempts/do-not-retry.ts';
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { Operation } from './operation.ts';

/** Leaves room for the suffixes of children's keys and of further values. */
const STEP_NAME_LENGTH_MAX = 200;

/** An error that fails the task, since a retry would make the same mistake. */
export function misuse(message: string, code: ErrorCode = 'INVALID', cause?: unknown): DoNotRetry {
  return Object.assign(new DoNotRetry(message, cause === undefined ? undefined : { cause }), { code });
}

/** The error for code that no longer matches what was saved. A retry may reach an agent with other code. */
export function changed(what: string): ConclaveError {
  return new ConclaveError(
    'CONFLICT',
    `${what}; give the changed step a new name, or retry the task with from or fresh`,
  );
}

/** Throws `INVALID`. */
export function checkName(name: string, kind: StepKind): void {
  if (typeof name !== 'string' || name === '' || name.length > STEP_NAME_LENGTH_MAX)
    throw invalidField('name', `of ${kind} must be a string of 1 to ${STEP_NAME_LENGTH_MAX} characters`);
}

export class StepNames {
  readonly #bounds: WorkflowBounds;
  readonly #saved: ReadonlyMap<string, SavedValue>;
  readonly #used = new Map<string, Operation | 'save'>();
  /** Records that this attempt adds. */
  readonly #added = new Set<string>();

  constructor(saved: ReadonlyMap<string, SavedValue>, bounds: WorkflowBounds) {
    this.#bounds = bounds;
    this.#saved = saved;
  }

  /** Registers the operation's name and sets its `use`. Returns the error that ends the attempt if it may not have the name. */
  claim(operation: Operation): Error | null {
    const { name, kind } = operation;
    const used = this.#used.get(name);
    if (used !== undefined) {
      const isFree = used !== 'save' && used.hasFailed && used.promise.isObserved && !isWait(used.kind);
      if (!isFree) return usedTwice(name);
      operation.use = used.use + 1;
    }
    this.#used.set(name, operation);
    return this.#mismatch(name, kind);
  }

  claimForSave(name: string): Error | null {
    if ((this.#used.get(name) ?? 'save') !== 'save') return usedTwice(name);
    this.#used.set(name, 'save');
    return this.#mismatch(name, 'save');
  }

  release(name: string): void {
    this.#used.delete(name);
  }

  /** Returns the error that fails the task if it could not keep one more record. */
  reserve(record: string, step: string): Error | null {
    if (this.#saved.has(record)) return null;
    if (this.#saved.size + this.#added.add(record).size <= this.#bounds.values) return null;
    return misuse(`step ${step} cannot be saved: ${tooManyValuesText(this.#bounds)}`, 'TOO_LARGE');
  }

  #mismatch(name: string, kind: StepKind | 'save'): Error | null {
    const saved = this.#saved.get(name);
    const savedBy = saved?.kind === recordKinds.try ? 'step' : (saved?.kind ?? 'save');
    if (saved === undefined || savedBy === kind) return null;
    return changed(`${name} was saved by ${savedBy}, and is now used for ${kind}`);
  }
}

function usedTwice(name: string): Error {
  return misuse(`the name ${name} is used twice; give each step its own, in a loop as in \`${name}-\${i}\``);
}
