/** Users' statecharts. */
import { of, type Mutant } from './mutant.ts';

export const machines: readonly Mutant[] = [
  {
    rule: 'machines, timers',
    breaks: 'a due timer overtakes an event that was stored before it',
    file: 'src/machines/driver.ts',
    find: 'timer.at <= (message?.at ?? at)',
    replace: 'timer.at <= at',
    tests: of('machines/equivalence'),
  },
  {
    rule: 'machines, restoring',
    breaks: 'a restore forgets the order of the active states',
    file: 'src/machines/macrostep.ts',
    find: 'snapshot._nodes = known;',
    replace: 'known.length = 0;',
    tests: of('machines/equivalence'),
  },
  {
    rule: 'machines, changed code',
    breaks: 'an instance runs on with a timer that the code does not know',
    file: 'src/machines/versions.ts',
    find: 'event === undefined && !chart.delays.has(id)',
    replace: "event === undefined && id === ''",
    tests: of('machines/changed-code'),
  },
  {
    rule: 'machines, errors',
    breaks: 'the events before one that throws are not stored',
    file: 'src/machines/driver.ts',
    find: 'await this.#commit(steps);',
    replace: '',
    tests: of('machines/driver'),
  },
];
