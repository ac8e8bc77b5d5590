/** A declared undo is never lost, and never runs for work that has been committed. */
import { of, type Mutant } from './mutant.ts';

const test = (name: string) => of('cancellation/undo', name);

export const undos: readonly Mutant[] = [
  {
    breaks: 'an outage or a bug undoes a run',
    file: 'src/sdk/steps/undo/undos.ts',
    find: 'if (attempt.cancellation === null && !isFinal) return false;',
    replace: '',
    tests: test('for a cancellation after a bug has failed the run, even if its failure hook has run'),
  },
  {
    breaks: 'a timeout passes for a refusal',
    file: 'src/sdk/steps/journal/undo-verdicts.ts',
    find: "failureClass === 'outcomeUnknown' ||",
    replace: '',
    tests: test('runs unless each try was refused (%#)'),
  },
  {
    breaks: 'a replay goes on from work that has been undone',
    file: 'src/sdk/steps/undo/undos.ts',
    find: 'Closing.restore(journal)',
    replace: 'null',
    tests: test('through a crash, and the run never goes on from them'),
  },
  {
    breaks: 'a cancellation stops a commit',
    file: 'src/sdk/steps/journal/cancellation.ts',
    find: 'if (operation.isShielded) return true;',
    replace: '',
    tests: test('that has begun runs through a cancellation, as does what follows up to a wait'),
  },
  {
    breaks: 'a commit whose outcome is unknown is undone',
    file: 'src/sdk/steps/undo/undos.ts',
    find: "declared?.role !== 'commits' || !declared.mayHaveActed",
    replace: 'attempt.interruption === null',
    tests: test('with an unknown outcome fails the run, and a %s continues it'),
  },
  {
    breaks: 'a run with undos swallows Cancelled',
    file: 'src/sdk/steps/journal/cancellation.ts',
    find: "if (this.isInSaga || roleOf(operation) === 'commits')",
    replace: "if (roleOf(operation) === 'commits')",
    tests: test('cannot swallow Cancelled, and needs attention for an undeclared effect'),
  },
  {
    breaks: 'a repair forgets a pending undo',
    file: 'src/domain/tasks/undo-repairs.ts',
    find: 'if (lost.length > 0) {',
    replace: 'if (lost.length < 0) {',
    tests: test('takes no repair that forgets one, and once it is undone only a fresh retry'),
  },
  {
    breaks: 'an undo overtakes its request',
    file: 'src/domain/workflows/awaited-requests.ts',
    find: "if (cancellable === 'awaited') return true;",
    replace: '',
    tests: test('after the answer to a request that has one'),
  },
  {
    breaks:
      'a cancellation stops at a short sleep, and misses the undo of the step that a crash has cut off behind it',
    file: 'src/sdk/steps/kinds/waits.ts',
    find: 'outlastsCancellation: () => operation.isCutOff && isLone(),',
    replace: '',
    tests: of('workflows/short-sleeps', 'a cancellation undoes that step (%i sleeps)'),
  },
  {
    breaks: 'a step gets another now() after a crash',
    file: 'src/sdk/steps/journal/journal.ts',
    find: 'this.outbox.blocksEffects ||= this.outbox.holdsSleep;',
    replace: '',
    tests: of('workflows/short-sleeps', 'that step gets the same now()'),
  },
  {
    breaks: 'a run that has failed forgets the short sleep before its failed step',
    file: 'src/sdk/steps/journal/lifecycle.ts',
    find: 'this.#parts.outbox.storeSleep();\n    this.#handler.storeResults();',
    replace: 'this.#handler.storeResults();',
    tests: of(
      'workflows/short-sleeps',
      'a cancellation of a run that has failed after a short sleep reaches the catch of that step',
    ),
  },
];
