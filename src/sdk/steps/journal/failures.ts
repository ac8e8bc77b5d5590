/**
 * The failures of an attempt's steps. One is stored only when the handler has awaited it and goes on: until then nothing depends on it,
 * and the task's retry may run the step again. Once it is stored, every replay must go on in the same way.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { isRecord } from '../../../domain/base/fields.ts';
import type { Operation, StepTry } from './operation.ts';

/** The value of a failed step's record. */
export interface FailureRecord {
  readonly error?: unknown;
  /** The id of what the handler began next, if anything. */
  readonly next?: string;
}

interface Unstored {
  readonly operation: Operation;
  readonly error: unknown;
  /** Returns whether it did. Null for bad input, which every attempt finds again. */
  readonly store: ((next: Next | null) => boolean) | null;
}

export interface Next {
  readonly id: string;
  readonly name: string;
}

/** A replayed failure, and how the first run went on from it. */
interface Expectation {
  readonly step: string;
  readonly next: string | undefined;
  /** The class that the first run saw and the replay does not. */
  readonly lostClass: () => string | null;
}

/** Bounds the search through causes. */
const CAUSES_MAX = 100;

export class Failures {
  /** Whether the handler has been given a failure that an earlier attempt stored. */
  hasReplayed = false;
  readonly #unstored = new Set<Unstored>();
  /** The step of each stored error. */
  readonly #stored = new Map<unknown, string>();
  readonly #begun = new Set<string>();
  /** Not yet in `#begun`. Most attempts expect nothing, and need not build the ids. */
  readonly #justBegun: Next[] = [];
  #expectations: Expectation[] = [];

  add(failure: Unstored): void {
    this.#unstored.add(failure);
  }

  replayed(step: string, error: unknown): void {
    this.hasReplayed = true;
    this.#stored.set(error, step);
  }

  expect(expectation: Expectation): void {
    this.#expectations.push(expectation);
  }

  /** Call when the handler, or the try `scope`, begins something, suspends or returns. Stores the failures that it has awaited. */
  goOn(scope: StepTry | null, next: Next | null): void {
    if (next !== null) this.#justBegun.push(next);
    if (this.#unstored.size === 0) return;
    for (const failure of this.#unstored) {
      const { operation, error, store } = failure;
      if (operation.scope !== scope || !operation.promise.isObserved) continue;
      this.#unstored.delete(failure);
      if (store?.(next) === true) this.#stored.set(error, operation.name);
    }
  }

  /** Forgets the awaited failures of a try or handler that has ended without going on. */
  forget(scope: StepTry | null): void {
    for (const failure of this.#unstored)
      if (failure.operation.scope === scope && failure.operation.promise.isObserved)
        this.#unstored.delete(failure);
  }

  /** A failure that nobody has awaited. */
  unawaited(): Unstored | undefined {
    for (const failure of this.#unstored) if (!failure.operation.promise.isObserved) return failure;
    return undefined;
  }

  /** The step behind a thrown value or its causes. `isStored`: running the handler again would only throw it again. */
  blame(thrown: unknown): { readonly step: string; readonly isStored: boolean } | null {
    const chain = chainOf(thrown);
    for (const { operation, error } of this.#unstored)
      if (chain.has(error) && !this.#stored.has(error)) return { step: operation.name, isStored: false };
    for (const error of chain) {
      const step = this.#stored.get(error);
      if (step !== undefined) return { step, isStored: true };
    }
    return null;
  }

  /** Whether the replay has yet to go on as the first run did. `hasUnasked`: recorded work remains that it has not asked for. */
  isAstray(hasUnasked: boolean): boolean {
    if (this.#expectations.length === 0) return false;
    for (const { id } of this.#justBegun.splice(0)) this.#begun.add(id);
    this.#expectations = this.#expectations.filter(
      ({ next, lostClass }) =>
        (next !== undefined && !this.#begun.has(next)) || (lostClass() !== null && hasUnasked),
    );
    return this.#expectations.length > 0;
  }

  /** The error for a replay that `isAstray`. */
  astray(): ConclaveError {
    const { step = '', next } = this.#expectations[0] ?? {};
    const lostClass = this.#expectations[0]?.lostClass() ?? null;
    const first = next === undefined ? '' : `, which went on with ${next.slice(next.indexOf(':') + 1)}`;
    const remedy = `list the error's class in the step's errors${lostClass === null ? '' : `, as in { errors: [${lostClass}] }`}`;
    return new ConclaveError(
      'CONFLICT',
      `after the stored failure of step ${step}, the replay takes another way than the first run${first}; ` +
        `${remedy}, decide by its name or code, or retry the task with from`,
    );
  }
}

/** A thrown value with its causes, including the members of an `AggregateError`. */
export function chainOf(thrown: unknown): Set<unknown> {
  const chain = new Set([thrown]);
  for (const each of chain) {
    if (chain.size > CAUSES_MAX) break;
    for (const cause of causesOf(each)) if (cause !== undefined) chain.add(cause);
  }
  return chain;
}

function causesOf(thrown: unknown): readonly unknown[] {
  try {
    if (!isRecord(thrown)) return [];
    const { cause, errors } = thrown;
    return Array.isArray(errors) ? [cause, ...(errors as readonly unknown[])] : [cause];
  } catch {
    // A getter or a proxy threw.
    return [];
  }
}
