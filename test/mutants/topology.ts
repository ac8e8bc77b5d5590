/** Mutants of the rules that keep a fleet on one ledger, and alive over leaf nodes and slow links. */
import { of, type Mutant } from './mutant.ts';

export const topology: readonly Mutant[] = [
  {
    rule: '3, the stream',
    breaks: 'an agent creates a ledger although another waits for the real one',
    file: 'src/nats/ledger/ledger.ts',
    find: 'const objection = isLocal ? null : await this.#findObjection();',
    replace: 'const objection = null;',
    tests: of(
      'integration/missing-ledger',
      'the creation of a ledger waits for the end of a hold, and is logged as a warning',
    ),
  },
  {
    rule: '3, the stream',
    breaks: 'a dormant agent replaces the ledger that it has worked with',
    file: 'src/runtime/node.ts',
    find: 'if (this.elector !== null) this.ports.ledger.expect?.();',
    replace: '',
    tests: of('integration/missing-ledger', 'an electable agent that has never read the ledger waits too'),
  },
  {
    rule: '3, the stream',
    breaks: 'an agent overlooks a restored ledger whose term begins within the last one',
    file: 'src/runtime/agent/membership/restore-watch.ts',
    find: 'if (term > seen.term) return fencingToken <= seen.sequence;',
    replace: 'if (term > seen.term) return false;',
    tests: of('unit/restores/restore-watch'),
  },
  {
    rule: '3, the stream',
    breaks: "an agent takes a former leader's late reply for a restore",
    file: 'src/runtime/agent/membership/restore-watch.ts',
    find: 'return seen.since < ledAt;',
    replace: 'return true;',
    tests: of('unit/restores/restore-watch'),
  },
  {
    rule: '3, the stream',
    breaks: 'an agent creates a second ledger without asking for one elsewhere',
    file: 'src/nats/topology/ledger-elsewhere.ts',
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
    file: 'src/nats/ledger/ledger-connection.ts',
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
      "when a link returns, the newer of two ledgers stops but is kept, and the guide's steps recover its tasks",
    ),
  },
  {
    rule: '3, the stream',
    breaks: 'a heartbeat can stop a ledger',
    file: 'src/runtime/ledger/ledger-guard.ts',
    find: "if (isDuplicated && sender !== 'agent')",
    replace: 'if (isDuplicated)',
    tests: of(
      'unit/ledger/ledger-guard',
      'with a second stream present, an older id in %s stops the ledger: %s',
    ),
  },
  {
    rule: '3.8',
    breaks: 'a connection is cut while a large message is arriving on it',
    file: 'src/nats/connection/link-monitor.ts',
    find: 'isReceiving && hasGrown ? 0 : this.#quietTicks + 1;',
    replace: 'this.#quietTicks + 1;',
    tests: of('infra/slow-links', 'an agent gets a large payload and returns a large result when %s is slow'),
  },
  {
    rule: '3, soft state',
    breaks: 'an agent does not say how much it can receive',
    file: 'src/runtime/agent/membership/heartbeat.ts',
    find: 'maxPayload: source.bus.payloadBytesMax,',
    replace: '',
    tests: of('infra/slow-links', "nothing larger than a leaf node's max_payload is sent to it"),
  },
];
