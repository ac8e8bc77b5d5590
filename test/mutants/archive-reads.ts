/** Mutants of the reads and lists of archived runs. */
import { of, type Mutant } from './mutant.ts';

export const archiveReads: readonly Mutant[] = [
  {
    rule: 'archived reads',
    breaks: 'an unreadable run is reported as missing',
    file: 'src/runtime/values/kept-tasks.ts',
    find: "if ('code' in found) throw errorOf(found);",
    replace: "if ('code' in found) return undefined;",
    tests: of(
      'archive/reads',
      'gets a retryable error while its block is unreadable, and a wait outlasts that',
    ),
  },
  {
    rule: 'archived reads',
    breaks: 'a run that has left the archive for a moment is reported as missing',
    file: 'src/runtime/reads/archive/remote-archive.ts',
    find: "? 'inMemory' : 'absent'",
    replace: "? 'absent' : 'absent'",
    tests: of('archive/reads', 'asks again for a run that was recalled and has been archived once more'),
  },
  {
    rule: 'archived reads',
    breaks: 'a deposed leader says which runs exist',
    file: 'src/runtime/reads/archive/remote-archive.ts',
    find: 'if (term < knownTerm) return deposed;',
    replace: '',
    tests: of('archive/reads', 'does not believe a deposed leader'),
  },
  {
    rule: 'archived reads',
    breaks: 'an id finds another run with its address',
    file: 'src/runtime/values/kept-tasks.ts',
    find: '!answersToId(found, lookup.id)',
    replace: 'false',
    tests: of(
      'archive/reads',
      'finds a chain by its first id, and no run by an id that only shares its address',
    ),
  },
  {
    rule: 'archived reads',
    breaks: 'a list skips a block that it cannot read',
    file: 'src/runtime/reads/archive/archive-page.ts',
    find: 'return items.length > 0 ? upTo(passed) : archiveUnavailable(read);',
    replace: 'continue;',
    tests: of(
      'archive/reads',
      'gets a retryable error while its block is unreadable, and a wait outlasts that',
    ),
  },
  {
    rule: 'archived reads',
    breaks: 'one page reads any number of blocks',
    file: 'src/runtime/reads/archive/archive-page.ts',
    find: 'left.blocks -= 1;',
    replace: '',
    tests: of(
      'archive/reads',
      'reads a bounded number of blocks for a page, and none that a filter rules out',
    ),
  },
];
