/** Mutants of the rules by which processes and readers notice a restore. */
import { of, type Mutant } from './mutant.ts';

const rule = '3, the stream';

export const noticedRestores: readonly Mutant[] = [
  {
    rule,
    breaks: 'a term of a restored ledger passes for the discarded term of the same number',
    file: 'src/lib/term-starts.ts',
    find: 'found.startedAt === startedAt ?',
    replace: 'found.term === term ?',
    tests: of('restores/seen-ledger'),
  },
  {
    rule,
    breaks: 'a client takes the leader of a restored ledger for a deposed one',
    file: 'src/sdk/requests/seen-ledger.ts',
    find: '!isRestored && term < this.#term',
    replace: 'term < this.#term',
    tests: of('restores/seen-ledger'),
  },
  {
    rule,
    breaks: 'an agent overlooks a restored ledger that has grown beyond what it has seen',
    file: 'src/runtime/agent/membership/restore-watch.ts',
    find: 'if (this.#entry !== null && lacksEntry(terms, this.#entry)) return true;',
    replace: '',
    tests: of('unit/restores/restore-watch'),
  },
  {
    rule,
    breaks: 'a standby claims a term on a restored ledger of the same length',
    file: 'src/runtime/election/coordinator.ts',
    find: "if (read.kind === 'entry') this.#options.replica.compare(bounds.last, read.data);",
    replace: '',
    tests: of(
      'restores/reused-positions',
      'a standby and a server notice another ledger of the same length, and leave it alone',
    ),
  },
  {
    rule,
    breaks: 'a replica takes the snapshot of a restored ledger for a continuation of its own',
    file: 'src/runtime/ledger/replica.ts',
    find: 'if (this.isDiscardedIn(state)) {',
    replace: 'if (false) {',
    tests: of(
      'restores/reused-positions',
      'a server notices a restored ledger that has been purged beyond its position',
    ),
  },
  {
    rule,
    breaks:
      'a request resolves with the snapshot of another message that has its number in the restored ledger',
    file: 'src/sdk/requests/instances.ts',
    find: 'if (seen.restores !== restores)',
    replace: 'if (false)',
    tests: of(
      'restores/reused-positions',
      'a request does not take another message for its own, and a cursor beyond the output restarts it',
    ),
  },
];
