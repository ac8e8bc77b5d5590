/** For fakes, which have no journal: tells which step some code belongs to, in the same way as a journal does. */
import { enclosingScope, StepScope } from '../journal/step-scope.ts';
import type { LibraryJournal } from './contract.ts';

interface FakeStepScopes extends Pick<LibraryJournal, 'currentStep'> {
  /** Runs `fn` as the function of a step of this name. */
  run<T>(name: string, fn: () => T): Promise<Awaited<T>>;
}

export function fakeStepScopes(): FakeStepScopes {
  const owner = {};
  return {
    currentStep: () => enclosingScope(owner),
    run: (name, fn) => new StepScope(owner, { name, running: null, ignores: () => false }).run(fn),
  };
}
