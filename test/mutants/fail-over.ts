/** Rules that keep a fail-over short, and a standby's warm-up unnoticed. */
import { of, type Mutant } from './mutant.ts';

const rule = 'a short fail-over';
const warmUp = { rule, file: 'src/sdk/agent/warm-up.ts', tests: of('simulation/leadership/warm-up') };
const waits = { rule, tests: of('simulation/leadership/fail-over-waits') };

export const failOver: readonly Mutant[] = [
  {
    ...warmUp,
    breaks: 'a warm-up goes on during a term or a leave',
    find: 'if (this.#standbys().length === 0) return;',
    replace: '',
  },
  {
    ...waits,
    breaks: 'a report without responders prompts no probe',
    file: 'src/runtime/node.ts',
    find: 'this.elector?.doubtLeader()',
    replace: 'undefined',
  },
  {
    ...waits,
    breaks: 'a call keeps its backoff after an election',
    file: 'src/sdk/requests/caller.ts',
    find: 'this.#tries.add(hurry)',
    replace: 'void hurry',
  },
  {
    ...waits,
    breaks: 'a crowd of calls floods a new leader',
    file: 'src/sdk/requests/caller.ts',
    find: 'if (this.#calls.size > CROWD) return;',
    replace: '',
  },
];
