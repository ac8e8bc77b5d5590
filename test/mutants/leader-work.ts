/** Rules of `whileLeading`. */
import { of, type Mutant } from './mutant.ts';

const rule = 'leader-only work';
const file = 'src/runtime/agent/leader-work.ts';
const tests = of('simulation/leadership/while-leading');

export const leaderWork: readonly Mutant[] = [
  {
    rule,
    breaks: 'a call starts before the last one has returned',
    file,
    find: 'this.#tenure !== null || this.#isRunning',
    replace: 'this.#tenure !== null',
    tests,
  },
  {
    rule,
    breaks: 'a deposed leader starts a call with its old token',
    file,
    find: 'tenure.confirm(() => {',
    replace: '((done: () => void) => done())(() => {',
    tests,
  },
  {
    rule,
    breaks: 'a leader that leaves hands over while its call is running',
    file: 'src/runtime/agent/worker.ts',
    find: 'Number(this.#options.hasLeaderWork())',
    replace: '0',
    tests,
  },
];
