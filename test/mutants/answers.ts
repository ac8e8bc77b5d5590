/** Rules for replies: they show only committed state, and a deposed leader refuses nothing. */
import { fleet, of, seeds, type Mutant } from './mutant.ts';

export const answers: readonly Mutant[] = [
  {
    rule: '3, answers',
    breaksAlso: [6],
    breaks: 'answers leave before their entry is in the ledger',
    file: 'src/runtime/leader/committer.ts',
    find: `if (last === undefined) run();
    else last.waiters.push(run);`,
    replace: 'if (last !== null) run();',
    tests: seeds,
  },
  {
    rule: '3, answers',
    breaksAlso: [6],
    breaks: 'effects leave before their entry is in the ledger',
    file: 'src/runtime/leader/committer.ts',
    find: 'const data = encodeEntry(entry);',
    replace: `const data = encodeEntry(entry);
    this.#options.onCommitted(entry, this.#sequence);`,
    tests: seeds,
  },
  {
    rule: '3, answers',
    breaksAlso: [6],
    breaks: 'refusals do not wait for a fresh append, so a thawed old leader can send them',
    file: 'src/runtime/leader/committer.ts',
    find: 'if (this.#isFinished) this.afterCommit(run);',
    replace: 'if (run !== null) this.afterCommit(run);',
    tests: fleet('a frozen leader is replaced, learns of it when it thaws, and can lead again'),
  },
  {
    rule: '3, answers',
    breaksAlso: [6],
    breaks: 'a read is answered before what it shows is in the ledger',
    file: 'src/runtime/leader/requests/request-queue.ts',
    find: `this.#wait(message.data.length + encoded.data.length, isConsistent, () =>
      this.#send(message, encoded, headers),
    );`,
    replace: `const say = () => {
      this.#send(message, encoded, headers);
    };
    if (isConsistent) this.#wait(message.data.length + encoded.data.length, true, say);
    else say();`,
    tests: of('simulation/ledger/committer', 'a read shows only committed state'),
  },
  {
    rule: '3, answers',
    breaksAlso: [18],
    breaks: 'a consistent read is answered without an append that proves the leader still leads',
    file: 'src/runtime/leader/requests/request-queue.ts',
    find: 'this.#wait(message.data.length + encoded.data.length, isConsistent,',
    replace: 'this.#wait(message.data.length + encoded.data.length, false,',
    tests: of(
      'integration/replies',
      'every reply carries its term and sequence, and a barrier waits for a new append',
    ),
  },
  {
    rule: '3, answers',
    breaksAlso: [18],
    breaks: 'an answer does not say how recent it is',
    file: 'src/runtime/messaging/respond.ts',
    find: '= String(sequence);',
    replace: '= String(sequence * 0);',
    tests: of('simulation/sdk/caller', 'a reply carries its term and the sequence at which it is visible'),
  },
  {
    rule: '3, answers',
    breaksAlso: [8],
    breaks: 'anybody may report an attempt',
    file: 'src/domain/reports/decide-reports.ts',
    find: "if (attempt.agent !== from.agent || attempt.incarnation !== from.incarnation) return 'stale';",
    replace: '',
    tests: of('unit/tasks/decide-reports', '%s: stale'),
  },
];
