/** Mutants of the rules that keep a fleet working within the limits of its NATS account. */
import { of, type Mutant } from './mutant.ts';

export const accounts: readonly Mutant[] = [
  {
    rule: '7, durability',
    breaks: 'release 2.15.0 is called durable because 2.14.8 is',
    file: 'src/nats/server/server-version.ts',
    find: "before: '2.15.0' }",
    replace: "before: '2.15.1' }",
    tests: of('unit/health/durability', 'version 2.15.0 keeps acknowledged writes: false'),
  },
  {
    rule: '3, the stream',
    breaks: 'a small ledger takes a backlog that its snapshots cannot hold',
    file: 'src/domain/capacity/ledger-size.ts',
    find: 'if (share >= 1) return settings;',
    replace: 'if (share >= 0) return settings;',
    tests: of(
      'simulation/ledger/small-ledger',
      'a backlog that three snapshots could not hold is refused without a value stream',
    ),
  },
  {
    rule: '3, the stream',
    breaks: 'a follower insists on one replica in an account without that tier',
    file: 'src/nats/ledger/follower.ts',
    find: 'this.#replicas = replicas;',
    replace: 'this.#replicas = 1;',
    tests: of(
      'integration/limited-storage',
      'an account with only an R3 tier gets three replicas, and a standby takes over',
    ),
  },
  {
    rule: '3, the stream',
    breaks: 'a leader that has lost subscriptions goes on leading',
    file: 'src/nats/connection/server-errors.ts',
    find: '/maximum subscriptions/i',
    replace: '/minimum subscriptions/i',
    tests: of('integration/limited-connections', 'with 20 subscriptions, the first agent is refused'),
  },
];
