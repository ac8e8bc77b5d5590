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
    file: 'src/machines/restore.ts',
    find: 'setActiveNodes(snapshot, known);',
    replace: 'known.length = 0;',
    tests: of('machines/equivalence'),
  },
  {
    rule: 'machines, changed code',
    breaks: 'an instance runs on with a timer that the code does not know',
    file: 'src/machines/known.ts',
    find: 'event === undefined && tables?.delays.has(id) === false',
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
  {
    rule: 'machines, clients',
    breaks: 'waitFor takes a stored state that lacks the sent event',
    file: 'src/machines/state-watch.ts',
    find: '(lastRead ?? 0) >= this.#message',
    replace: 'true',
    tests: of('machines/clients'),
  },
  {
    rule: 'machines, clients',
    breaks: 'waitFor takes a state that it reads while the sent event is unread',
    file: 'src/machines/state-watch.ts',
    find: "messages.length === 0 || status === 'completed'",
    replace: 'true',
    tests: of('machines/clients'),
  },
  {
    rule: 'machines, clients',
    breaks: 'a request resolves although its event was dropped',
    file: 'src/machines/driver.ts',
    find: 'if (this.#dropCount >= DROPS_KEPT) return true;',
    replace: '',
    tests: of('machines/clients'),
  },
  {
    rule: 'machines, clients',
    breaks: 'a request resolves with the instance that passed its event on',
    file: 'src/runtime/reads/instance-logs.ts',
    find: 'if (passedOn === 0) return null;',
    replace: 'if (passedOn >= 0) return null;',
    tests: of('machines/clients'),
  },
];
