/**
 * Warns of the likely mistakes that a handler's text and the results of its steps show. The handler may not depend on what is wrong, so
 * nothing is refused, and a process gives each warning once.
 */
import { foldedName } from '../../../domain/workflows/step-names.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { isPlainObject } from '../../../wire/encoding/plain.ts';
import type { UserFunction } from '../../tasks/handler-version.ts';
import { findingsIn, type HandlerFindings } from '../syntax/handler-text.ts';
import type { ResultUse } from '../syntax/result-uses.ts';
import type { Definition } from '../definition.ts';
import { lossInComparison, lossInResult } from './result-losses.ts';

const NO_FINDINGS: HandlerFindings = {
  warnings: [],
  alternatives: [],
  resultUses: [],
  transactionalSteps: [],
  hasCleanup: false,
  testsContextSignal: false,
  racesOfWaits: [],
};
const NO_CLEANUP_TIME =
  'a step has { cancellable: false }, but its task type has no cleanupMs, so a cancellation or an expiry runs no further step; give defineTask a cleanupMs';
const RENEWED_SIGNAL =
  "the handler tests its context's signal, which a cancellation replaces with a new one; take the signal from the context at the start, or test the error for Cancelled";
/** Names may be computed, so a handler's results lead to at most this many warnings. */
const SETTLED_MAX = 100;

const handlers = new WeakMap<UserFunction, ExaminedHandler>();

export class ExaminedHandler {
  /** The text of the handler as the user wrote it. */
  readonly source: string;
  readonly findings: HandlerFindings;
  /** The matters that need no further warning: each has had one, or has proved harmless. */
  readonly #settled = new Set<string>();

  private constructor(source: string) {
    this.source = source;
    this.findings =
      (/\b(?:step|call|start|send|request)\b/.test(source) ? findingsIn(source) : null) ?? NO_FINDINGS;
  }

  /** The first call for a handler parses its text, and warns of what that shows. */
  static of(code: UserFunction, attempt: WorkflowAttempt, { cleanupMs }: Definition): ExaminedHandler {
    const known = handlers.get(code);
    if (known !== undefined) return known;
    const handler = new ExaminedHandler(String(code));
    handlers.set(code, handler);
    const { warnings, hasCleanup, testsContextSignal } = handler.findings;
    for (const text of warnings) attempt.warn(text, { isAboutReplay: true });
    if (hasCleanup && cleanupMs === undefined) attempt.warn(NO_CLEANUP_TIME, { isAboutReplay: true });
    if (testsContextSignal && cleanupMs !== undefined) attempt.warn(RENEWED_SIGNAL, { isAboutReplay: true });
    return handler;
  }

  /** Call for each object in a value that no schema restores. `field` is like `result of step load`. */
  storingObject(attempt: WorkflowAttempt, field: string, value: object): void {
    // A promise is refused with an error of its own.
    if (isPlainObject(value) || value instanceof Promise) return;
    const { constructor } = value as { readonly constructor?: { readonly name?: string } };
    if (!this.#settle(`class ${constructor?.name} in ${foldedName(field)}`)) return;
    const loss = lossInResult(value);
    if (loss !== null) attempt.warn(`the ${field} ${loss}`);
  }

  /** Call when a step without a schema has `returned` this, and the handler is to get `stored`. */
  newResult(attempt: WorkflowAttempt, step: string, returned: unknown, stored: unknown): void {
    for (const use of this.findings.resultUses) {
      if (!use.pattern.test(step)) continue;
      // A field that this code's own results lack is an optional one.
      for (const field of missingFields(use, stored)) this.#settle(`field ${field} of ${use.pattern.source}`);
      for (const comparison of use.comparisons) {
        const loss = lossInComparison(comparison, returned);
        if (loss !== null && this.#settle(`${comparison} of ${use.pattern.source}`))
          attempt.warn(`the result of step ${step} ${loss}`);
      }
    }
  }

  replayedResult(attempt: WorkflowAttempt, step: string, stored: unknown): void {
    for (const use of this.findings.resultUses) {
      if (!use.pattern.test(step)) continue;
      for (const field of missingFields(use, stored))
        if (this.#settle(`field ${field} of ${use.pattern.source}`))
          attempt.warn(
            `the saved result of step ${step} lacks the field ${field}, which the handler reads; if a deployment has changed its shape, give the step a schema that converts or refuses the old one`,
            { isAboutReplay: true },
          );
    }
  }

  /** Returns whether the matter is new. */
  #settle(matter: string): boolean {
    if (this.#settled.has(matter) || this.#settled.size >= SETTLED_MAX) return false;
    this.#settled.add(matter);
    return true;
  }
}

/** The items of a list may differ, so their field is missing only if none has it. */
function missingFields({ fields, itemFields }: ResultUse, result: unknown): string[] {
  const lacks = (value: unknown, field: string): boolean => value !== null && !(field in Object(value));
  const items: readonly unknown[] = Array.isArray(result) ? result : [];
  return [
    ...fields.filter((field) => lacks(result, field)),
    ...itemFields.filter((field) => items.length > 0 && items.every((item) => lacks(item, field))),
  ];
}
