/**
 * All that a library may use of the journal. A library is code that begins steps and waits for the user, as `conclave/ai` and plain actors
 * do. It begins them through the handler's context, like any other code. This file adds what a handler cannot do: read the records, keep
 * notes beside them, follow and replay the work of other code, and run one call of an actor.
 *
 * `library/contract.ts` has the interface, and `test/support/import-rules.ts` keeps libraries from importing anything behind it.
 */
import type { LibraryJournal } from './library/contract.ts';
import type { StepRules } from '../definition/definition.ts';
import { accessOf, followRules } from '../definition/context.ts';

export type {
  ActorCall,
  BegunWork,
  EnclosingStep,
  LibraryJournal,
  NoteTime,
  OmittedWork,
  SuspensionHold,
  WorkEnd,
  WorkVerdict,
} from './library/contract.ts';
export type { StepOutcome } from './journal/operation.ts';
export type { CallRejection } from './journal/undo-rule.ts';
export { fakeStepScopes } from './library/fake-scopes.ts';

// These use no journal. With them, a library checks its options and reports mistakes in the words that the steps use.
export { misuse, nowInStep } from './journal/names.ts';
export { checkedOptions, checkedStepOptions, schemaCheck } from './kinds/options.ts';
export { libraryStep } from '../options/step-defaults.ts';
export { scopeOfCall } from './key-scope.ts';
export { declarationOf, undoMistakes } from './journal/declaration.ts';
export { isFinalError, isRefusal } from './journal/undo-verdicts.ts';
export { derivedUuid } from './uuid.ts';
export { bytesOf } from './kinds/parts.ts';
export { inBackground } from './kinds/waits.ts';

/**
 * Returns the same object throughout an attempt, so a library may use it as the key of its own state. The first call creates the journal,
 * unless a step has. A library that is itself the task's handler gives `rules` with that call.
 */
export function journalOf(context: object, rules?: StepRules): LibraryJournal {
  if (rules !== undefined) followRules(context, rules);
  return accessOf(context).steps?.libraryJournal?.() as LibraryJournal;
}
export { inOwnContext } from '../tasks/own-context.ts';
