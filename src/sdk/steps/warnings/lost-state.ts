/**
 * Warns of state that a step has and its saved result lacks. The handler may not depend on it, so nothing is refused, and a process gives
 * each warning once.
 */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { isPlainObject } from '../../../wire/encoding/plain.ts';
import type { UserFunction } from '../../tasks/handler-version.ts';
import type { StepTry } from '../journal/operation.ts';
import { findingsIn, type HandlerFindings } from '../syntax/handler-text.ts';

const handlers = new WeakMap<UserFunction, HandlerFindings>();
/** The prototypes that have been examined. */
const examined = new WeakSet<object>();

/** The first call for a handler parses its text, and warns of its assignments. */
export function examineHandler(attempt: WorkflowAttempt, handler: UserFunction): HandlerFindings {
  const known = handlers.get(handler);
  if (known !== undefined) return known;
  const source = String(handler);
  const findings = /\b(?:step|call)\b/.test(source)
    ? findingsIn(source)
    : { assignments: [], alternatives: [] };
  handlers.set(handler, findings);
  for (const { step, variable } of findings.assignments)
    attempt.warn(
      `step ${step} changes the variable ${variable}, which other code reads; a replay skips the step's function and loses that change, so return the value from the step instead`,
      { isAboutReplay: true },
    );
  return findings;
}

/** Call for each object in a step's result. TypeScript cannot tell a getter from a field, so the result's type still has it. */
export function warnOfGetters(attempt: WorkflowAttempt, step: string, value: object): void {
  if (isPlainObject(value)) return;
  const prototype = Object.getPrototypeOf(value) as object;
  if (examined.has(prototype)) return;
  examined.add(prototype);
  // The types do show what becomes of these.
  if ('toJSON' in value || Object.prototype.toString.call(value) !== '[object Object]') return;
  const getters = gettersOf(prototype).filter((name) => !Object.hasOwn(value, name));
  if (getters.length > 0)
    attempt.warn(
      `the result of step ${step} is stored without the getters of its class, so these are undefined: ${getters.join(', ')}; return plain data, or give the class a toJSON method`,
    );
}

function gettersOf(prototype: object | null): string[] {
  if (prototype === null) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(prototype))
    .filter(([name, descriptor]) => descriptor.get !== undefined && name !== '__proto__')
    .map(([name]) => name);
  return [...own, ...gettersOf(Object.getPrototypeOf(prototype) as object | null)];
}

/** Call when the last of a step's tries has failed. If an inner step polls or reads, each try has had the answer of the first. */
export function warnOfSavedInnerSteps(attempt: WorkflowAttempt, { step, inner }: StepTry): void {
  const last = inner.at(-1);
  if (last?.hasRecordedEnd === true && last.running === null)
    attempt.warn(
      `step ${step} has used its tries, which did not run its inner step ${last.name} again; if that must be repeated, call its function directly`,
    );
}
