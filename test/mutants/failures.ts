/** Failures by cause, and the figures by task type. */
import { of, type Mutant } from './mutant.ts';

export const failures: readonly Mutant[] = [
  {
    rule: 'retry by cause',
    breaks: 'a group takes in the failures of other task types',
    file: 'src/domain/tasks/root-cause.ts',
    find: '[type, name, code, templateOf(message)]',
    replace: '[name, code, templateOf(message)]',
    tests: of('unit/reads/failures', 'are grouped by type and root cause, within a time range'),
  },
  {
    rule: 'figures by type',
    breaks: 'failures are counted for a time whose successes were dropped',
    file: 'src/runtime/reads/statistics/type-statistics.ts',
    find: 'if (at < this.#completeFrom) return null;',
    replace: '',
    tests: of('unit/reads/failures', 'do not count failures from a time whose successes were dropped'),
  },
];
