/** The warnings that most tasks of a handler would repeat. The handler may not depend on what is wrong, so a process gives each only once. */
import { foldedName } from '../../../domain/workflows/step-names.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { isPlainObject } from '../../../wire/encoding/plain.ts';
import { lossInResult } from './result-losses.ts';
import { fieldNamesOf } from '../../../values/array-names.ts';

/** Names may be computed, so a handler gets at most this many of these warnings. */
const SETTLED_MAX = 100;

/** For each handler, the matters that need no further warning: each has had one, or has proved harmless. */
const settledByHandler = new WeakMap<object, Set<string>>();

export class HandlerWarnings {
  readonly #attempt: WorkflowAttempt;
  readonly #handler: object;

  constructor(attempt: WorkflowAttempt, handler: object) {
    this.#attempt = attempt;
    this.#handler = handler;
  }

  /** Call for each object and `bigint` in a value that no schema restores. `field` is like `result of step load`. */
  storing(field: string, value: object | bigint): void {
    // A promise is refused with an error of its own.
    if (typeof value === 'object' && (isPlainObject(value) || value instanceof Promise)) return;
    if (Array.isArray(value) && fieldNamesOf(value).length === 0) return;
    const { constructor } = Object(value) as { readonly constructor?: { readonly name?: string } };
    if (!this.#settle(`class ${constructor?.name} in ${foldedName(field)}`)) return;
    const loss = lossInResult(value);
    if (loss !== null) this.#attempt.warn(`the ${field} ${loss}`);
  }

  /** Call when the handler reads a field that an array in the result of `step` has lost. */
  readingDroppedField(step: string, field: string, warning: string): void {
    if (this.#settle(`field ${field} of ${foldedName(step)}`)) this.#attempt.warn(warning);
  }

  /** Call when a try of `outer` gets the result that `inner` had in an earlier try. */
  skippingInnerStep(outer: string, inner: string): void {
    if (this.#settle(`skipped ${foldedName(inner)}`))
      this.#attempt.warn(
        `step ${outer} runs again without its inner step ${inner}, which is saved; if a transaction has rolled that work back, it is lost, so call its function directly`,
        { isAboutReplay: true },
      );
  }

  /** Call when a step with `retries: 0` runs again, because a crash has cut it off. */
  repeatingAfterCrash(step: string): void {
    if (this.#settle(`repeat of ${foldedName(step)}`))
      this.#attempt.warn(
        `step ${step} has retries: 0, but the attempt after a crash runs it again; set atMostOnce: true instead if it must not be repeated`,
        { isAboutReplay: true },
      );
  }

  /** For a warning that its caller words. */
  once(matter: string, text: string): void {
    if (this.#settle(matter)) this.#attempt.warn(text);
  }

  /** Returns whether the matter is new. */
  #settle(matter: string): boolean {
    const settled = getOrMake(settledByHandler, this.#handler, () => new Set<string>());
    if (settled.has(matter) || settled.size >= SETTLED_MAX) return false;
    settled.add(matter);
    return true;
  }
}
