/** The rules of the agents' caches of saved values. */
import { of, type Mutant, type Tests } from './mutant.ts';

const cached = (title: string): Tests => of('simulation/workflows/cached-values', title);
const file = 'src/runtime/agent/workflows/saved-values.ts';

const rows: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'the values of a refused suspension are taken for saved',
    file,
    find: 'entry.isSuspended === wanted.isSuspended &&',
    replace: '',
    tests: cached('an entry is not used if the leader says %j'),
  },
  {
    breaks: 'a step that a retry has discarded is replayed from the cache',
    file,
    find: 'entry.records.byName.size === wanted.count',
    replace: 'true',
    tests: cached('a retry from a step runs it again, although the agent has kept its result'),
  },
  {
    breaks: 'a handler gets the cached object itself',
    file,
    find: 'return copyOfPlain(this.#parsed);',
    replace: 'return this.#parsed;',
    tests: cached('with a %s cache, each attempt gets the values as they were saved'),
  },
  {
    breaks: 'an edit is applied to another text than the one that it was made from',
    file: 'src/runtime/leader/requests/read-edits.ts',
    find: ' || before.length !== edit.length',
    replace: '',
    tests: cached('a value is sent whole if its edit does not apply'),
  },
  {
    breaks: 'the assignment of an evicted instance counts as acknowledged',
    file: 'src/runtime/leader/dispatch/work-items.ts',
    find: ' && !refused.has(id)',
    replace: '',
    tests: of('machines/residents', 'an agent whose cache is %s is sent the whole assignment'),
  },
  {
    breaks: 'a resident is not told of its cleanup',
    file: 'src/domain/workflows/cached-values.ts',
    find: 'durable.cleanup ??',
    replace: '',
    tests: of('machines/residents', 'it cleans up when it is cancelled'),
  },
];

export const caches: readonly Mutant[] = rows.map((row) => ({ rule: 'caches', ...row }));
