/** Mutants of the bound on the keys that one entry renews or removes. */
import { of, type Mutant, type Tests } from './mutant.ts';

const named = (name: string): Tests => of('keys/overdue-keys', name);

const mutants: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'one entry visits every key',
    file: 'src/domain/keys/key-lifetimes.ts',
    find: '? KEY_VISITS_MAX : Infinity',
    replace: '? Infinity : Infinity',
    tests: named('an entry visits a bounded number of keys, and the same ones after a snapshot'),
  },
  {
    breaks: 'a released format replays with the bound',
    file: 'src/domain/keys/key-lifetimes.ts',
    find: '? KEY_VISITS_MAX : Infinity',
    replace: '? KEY_VISITS_MAX : KEY_VISITS_MAX',
    tests: named('an entry of an earlier format visits every overdue key'),
  },
  {
    breaks: 'an end or a retry revives an expired key',
    file: 'src/domain/fleet/apply-task.ts',
    find: 'removeExpiredKeysOf(state, task);',
    replace: ';',
    tests: named('an overdue key answers the same whether or not it was visited'),
  },
  {
    breaks: 'a renewal decompresses its recipient',
    file: 'src/domain/workflows/chains.ts',
    find: 'state.tasks.peek(id)',
    replace: 'state.tasks.get(id)',
    tests: named('renewing keys leaves cold actors compressed'),
  },
  {
    breaks: 'an idle leader leaves keys overdue',
    file: 'src/runtime/leader/leader.ts',
    find: 'this.retention.visitOverdueKeys();',
    replace: '',
    tests: named('the leader writes entries until no key is overdue'),
  },
  {
    breaks: 'an idle leader renews keys without end',
    file: 'src/runtime/leader/watches/retention.ts',
    find: '(state, this.#eventAt)',
    replace: '(state, state.at)',
    tests: named('keys with a short window do not keep an idle leader writing'),
  },
];

export const overdueKeys: readonly Mutant[] = mutants.map((each) => ({
  rule: 'tasks, overdue keys',
  ...each,
}));
