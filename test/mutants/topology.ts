/** Mutants of the rules that keep a fleet on one ledger, and alive over leaf nodes and slow links. */
import { of, type Mutant } from './mutant.ts';

export const topology: readonly Mutant[] = [
  {
    rule: '3, the stream',
    breaks: 'an agent creates a second ledger without asking for one elsewhere',
    file: 'src/nats/ledger-elsewhere.ts',
    find: 'timeoutMs: censusTimeoutMs })) > 0;',
    replace: 'timeoutMs: censusTimeoutMs })) > 1;',
    tests: of(
      'infra/one-ledger',
      'an agent on a leaf node refuses to create a second ledger, and works once it names the domain',
    ),
  },
  {
    rule: '3, the stream',
    breaks: 'an acknowledgement from another domain is taken for our own',
    file: 'src/nats/ledger-connection.ts',
    find: 'if (sequence === 0 || domain === this.domain) return false;',
    replace: 'if (sequence >= 0) return false;',
    tests: of(
      'infra/one-ledger',
      'an acknowledgement from another domain does not commit an entry, and the stray write is logged',
    ),
  },
  {
    rule: '3, the stream',
    breaks: 'the older of two ledgers stops',
    file: 'src/wire/ledger-id.ts',
    find: 'return a.createdUs < b.createdUs;',
    replace: 'return a.createdUs > b.createdUs;',
    tests: of(
      'infra/one-ledger',
      'when a link returns the later ledger stops and is kept, and the guide recovers its tasks',
    ),
  },
];
