/** Mutants of manual retries: no repair repeats completed work. */
import { of, type Mutant } from './mutant.ts';

const decisions = (name: string) => of('unit/workflows/retry-decisions', name);

export const repairs: readonly Mutant[] = [
  {
    rule: 'repairs, only',
    breaks: 'only repeats a step that has completed',
    file: 'src/domain/tasks/retry-refusals.ts',
    find: 'failed.includes(only)',
    replace: 'true',
    tests: of(
      'simulation/workflows/repair-steps',
      'only repeats one failed step of a pool of %i, with its key (%j)',
    ),
  },
  {
    rule: 'waiting, repairs',
    breaks: 'a parent never gets the result of its retried child',
    file: 'src/domain/workflows/apply-retry.ts',
    find: 'if (isEnded(retried)) tellParent(state, retried);',
    replace: '',
    tests: decisions('does not change what its running parent was shown until that attempt has ended'),
  },
  {
    rule: 'waiting, repairs',
    breaks: 'a retry changes the messages of a running attempt',
    file: 'src/domain/workflows/apply-retry.ts',
    find: ' && !mayBeRunning(owner))',
    replace: ')',
    tests: decisions('does not change what its running parent was shown until that attempt has ended'),
  },
  {
    rule: 'waiting, repairs',
    breaks: 'a bulk retry runs a child whose parent has gone on',
    file: 'src/domain/tasks/retry-advice.ts',
    find: ' && whyUnwanted(state, task) === null',
    replace: '',
    tests: decisions('is skipped in bulk if a higher ancestor has gone on'),
  },
  {
    rule: 'waiting, repairs',
    breaks: 'skip drops the result of a child, which then runs again',
    file: 'src/domain/tasks/decide-retry.ts',
    find: 'return isNewEnd ? [] : [number];',
    replace: 'return [number];',
    tests: of('unit/workflows/retry-decisions'),
  },
  {
    rule: 'waiting, repairs',
    breaks: 'a task is retried after a stored failure has ended its handler',
    file: 'src/domain/reports/decide-reports.ts',
    find: 'report.isFinal || (blame?.isStored ?? blame?.isPayload) === true',
    replace: 'report.isFinal',
    tests: decisions('is final, and only a retry with from or fresh is accepted'),
  },
];
