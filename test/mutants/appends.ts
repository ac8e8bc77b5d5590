/** One leader at a time: what it may append, and what it may reveal before the commit. */
import { of, type Mutant } from './mutant.ts';

export const appends: readonly Mutant[] = [
  {
    breaks: 'a claim is written behind entries that were not read',
    rules: [2],
    file: 'src/runtime/election/coordinator.ts',
    find: "else if (state.sequence >= last) this.#actor.send({ type: 'caughtUp' });",
    replace: "else if (last >= 0) this.#actor.send({ type: 'caughtUp' });",
    tests: of('simulation/ledger/claims', 'a stale claim catches up and wins'),
  },
  {
    breaks: 'an agent leads on reading its own id in a term-start, even without an acknowledgement',
    rules: [1, 2],
    file: 'src/runtime/election/coordinator.ts',
    find: `    this.#options.replica.pause();
    const sequence = state.sequence + 1;`,
    replace: `    const { term } = state;
    const read = (): void => {
      if (state.term > term && state.leader?.id === id) {
        this.#appender.abandon();
        this.#actor.send({ type: 'append.committed' });
      } else if (this.isClaiming) clock.setTimeout(read, 10);
    };
    clock.setTimeout(read, 10);
    const sequence = state.sequence + 1;`,
    tests: of(
      'simulation/ledger/claims',
      'an agent does not lead a term that another process started under its id',
    ),
  },
  {
    breaks: 'the fencing token is the number of the term, and not the sequence of its start',
    file: 'src/domain/fleet/apply.ts',
    find: 'state.fencingToken = state.sequence;',
    replace: 'state.fencingToken = state.term;',
    tests: of('unit/fleet/apply', 'records its leader, its token and how the previous term ended'),
  },
  {
    breaks: 'a leader whose sequence is taken continues at the next: compare-and-set becomes a plain append',
    rules: [3],
    file: 'src/runtime/ledger/appender.ts',
    find: "this.#finish(sameBytes(outcome.data, write.data) ? 'committed' : 'foreign');",
    replace: `if (sameBytes(outcome.data, write.data)) this.#finish('committed');
        else {
          this.#write = { ...write, sequence: write.sequence + 1 };
          this.#send();
        }`,
    tests: of(
      'simulation/ledger/appender',
      'a sequence that holds different bytes is foreign, even at equal length',
    ),
  },
  {
    breaks: 'an append does not say which sequence it expects',
    rules: [3],
    file: 'src/nats/ledger/ledger-connection.ts',
    find: "headers: { 'Nats-Expected-Last-Sequence': String(entry.expectedLast) },",
    replace: 'headers: {},',
    tests: of('conformance/nats', 'lets exactly one of two racing connections win each of fifty sequences'),
  },
  {
    breaks: 'the next append does not wait for the one in flight',
    rules: [13],
    file: 'src/runtime/leader/committer.ts',
    find: 'if (this.#isInFlight || this.#isStopped) return;',
    replace: 'if (this.#isStopped) return;',
    tests: of('simulation/fleet/seeds'),
  },
  {
    breaks: 'the events of one decision are in entries of their own',
    file: 'src/runtime/leader/committer.ts',
    find: `const entry = this.#openEntry() ?? this.#open();
    apply(`,
    replace: `const entry = this.#open();
    apply(`,
    tests: of('simulation/ledger/committer', 'the events of one decision share one entry'),
  },
  {
    breaks: 'any entry at the sequence is treated as our own',
    rules: [4],
    file: 'src/runtime/ledger/appender.ts',
    find: "sameBytes(outcome.data, write.data) ? 'committed' : 'foreign'",
    replace: "'committed'",
    tests: of(
      'simulation/ledger/appender',
      'a sequence that holds different bytes is foreign, even at equal length',
    ),
  },
  {
    breaks: 'a purged sequence is treated as our own',
    rules: [4],
    file: 'src/runtime/ledger/appender.ts',
    find: `case 'compacted':
        this.#finish('foreign');`,
    replace: `case 'compacted':
        this.#finish('committed');`,
    tests: of('simulation/ledger/appender', 'a purged sequence is foreign'),
  },
  {
    breaks: 'an entry is read from any replica, which may not have it yet',
    file: 'src/nats/ledger/ledger-connection.ts',
    find: 'verb: `STREAM.MSG.GET.${this.#stream}`',
    replace: 'verb: `DIRECT.GET.${this.#stream}`',
    tests: of('conformance/nats', 'distinguishes an unwritten sequence from a purged one'),
  },
  {
    breaks: 'a leader that finds a foreign entry keeps its uncommitted state',
    file: 'src/runtime/election/coordinator.ts',
    find: 'else this.#options.replica.restart();',
    replace: 'else this.#options.replica.follow();',
    tests: of(
      'simulation/fleet/fleet',
      'a frozen leader is replaced, learns of it when it thaws, and can lead again',
    ),
  },
  {
    breaks: 'an append carries a message id, which the broker looks at before the expected sequence',
    file: 'src/nats/ledger/ledger-connection.ts',
    find: "headers: { 'Nats-Expected-Last-Sequence': String(entry.expectedLast) },",
    replace:
      "headers: { 'Nats-Expected-Last-Sequence': String(entry.expectedLast), 'Nats-Msg-Id': String(entry.expectedLast) },",
    tests: of('conformance/nats-stream', 'receives appends with an expected sequence and no message id'),
  },
  {
    breaks: 'an unanswered append is treated as stored',
    rules: [5],
    file: 'src/runtime/ledger/appender.ts',
    find: `        this.#reopen();
        break;
      default:
        assertNever(outcome);
    }
  }

  /** Reads the sequence`,
    replace: `        this.#finish('committed');
        break;
      default:
        assertNever(outcome);
    }
  }

  /** Reads the sequence`,
    tests: of(
      'simulation/fleet/fleet',
      'a leader whose appends are not answered resigns, and what lands later changes nothing',
    ),
  },
  {
    breaks: 'an unanswered append is resent at the next sequence',
    rules: [5],
    file: 'src/runtime/ledger/appender.ts',
    find: `        this.#reopen();
        break;
      default:
        assertNever(outcome);
    }
  }

  /** Reads the sequence`,
    replace: `        this.#write = { ...write, sequence: write.sequence + 1 };
        this.#reopen();
        break;
      default:
        assertNever(outcome);
    }
  }

  /** Reads the sequence`,
    tests: of(
      'simulation/fleet/fleet',
      'a leader whose appends are not answered resigns, and what lands later changes nothing',
    ),
  },
  {
    breaks: 'an unresolved append is rewritten at the same sequence with newer events',
    rules: [5],
    file: 'src/runtime/leader/committer.ts',
    find: 'else this.#options.onOutcome(outcome);',
    replace: `else {
        this.#isInFlight = false;
        if (this.#queue.length > 1) next.events.push(...(this.#queue.splice(1, 1)[0]?.events ?? []));
        this.#send();
      }`,
    tests: of(
      'simulation/ledger/unresolved-entry',
      'after an unresolved append, the leader sends nothing else for that sequence',
    ),
  },
  {
    breaks: 'an inconclusive reply counts as "not stored"',
    rules: [5],
    file: 'src/nats/ledger/ledger-connection.ts',
    find: `: { kind: 'unknown', reason: answer.reason };
    case 'answer'`,
    replace: `: { kind: 'notStored' };
    case 'answer'`,
    tests: of(
      'conformance/nats-faults',
      'reports an append as unknown on any broker error other than a wrong sequence',
    ),
  },
  {
    breaks: "the ledger's connection reconnects by itself, so older writes land after newer ones",
    rules: [16],
    file: 'src/nats/ledger/ledger.ts',
    find: 'connectNats(address, null,',
    replace: 'connectNats(address, new Redial(this.#options),',
    tests: of(
      'integration/own-connections',
      'connections are opened through the caller, without reconnects where required, and all are closed',
    ),
  },
  {
    breaks: 'while the connection is down, what is published is kept by the library and sent later',
    rules: [7],
    file: 'src/nats/bus/bus.ts',
    find: 'if (!this.isOnline || !this.#outbound.hasCapacity) return false;',
    replace: 'if (!this.#outbound.hasCapacity) return false;',
    tests: of(
      'conformance/nats',
      'refuses to publish while offline, and never sends a refused message later',
    ),
  },
  {
    breaks: 'something follows the handover in its term',
    file: 'src/runtime/leader/committer.ts',
    find: 'this.#isFinished = true;',
    replace: '',
    tests: of(
      'simulation/leadership/handover',
      'nothing is appended in a term after its handover, despite concurrent requests',
    ),
  },
  {
    breaks: 'answers leave before their entry is in the ledger',
    rules: [6],
    file: 'src/runtime/leader/committer.ts',
    find: `if (last === undefined) run();
    else last.waiters.push(run);`,
    replace: 'if (last !== null) run();',
    tests: of('simulation/ledger/committer', 'a read shows only committed state'),
  },
  {
    breaks: 'effects leave before their entry is in the ledger',
    rules: [6],
    file: 'src/runtime/leader/committer.ts',
    find: 'const data = encodeEntry(entry);',
    replace: `const data = encodeEntry(entry);
    this.#options.onCommitted(entry, this.#sequence);`,
    tests: of('simulation/fleet/seeds'),
  },
  {
    breaks: 'refusals do not wait for a fresh append, so a thawed old leader can send them',
    rules: [6],
    file: 'src/runtime/leader/committer.ts',
    find: 'if (this.#isFinished) this.afterCommit(run);',
    replace: 'if (run !== null) this.afterCommit(run);',
    tests: of(
      'simulation/fleet/fleet',
      'a frozen leader is replaced, learns of it when it thaws, and can lead again',
    ),
  },
  {
    breaks: 'a read is answered before what it shows is in the ledger',
    rules: [6],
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
    breaks: 'a consistent read is answered without an append that proves the leader still leads',
    rules: [18],
    file: 'src/runtime/leader/requests/request-queue.ts',
    find: 'this.#wait(message.data.length + encoded.data.length, isConsistent,',
    replace: 'this.#wait(message.data.length + encoded.data.length, false,',
    tests: of(
      'integration/replies',
      'every reply carries its term and sequence, and a barrier waits for a new append',
    ),
  },
  {
    breaks: 'every deadline of a process is measured by its wall clock',
    rules: [9],
    file: 'src/nats/clock.ts',
    find: 'now: () => performance.now(),',
    replace: 'now: () => Date.now(),',
    tests: of('unit/nats/clock', "a process's clock is unaffected when the wall clock is set %s by an hour"),
  },
  {
    breaks: 'the time of an entry may go back',
    rules: [9],
    file: 'src/domain/fleet/apply.ts',
    find: 'if (!(context.at >= state.at))',
    replace: 'if (false)',
    tests: of('unit/fleet/apply', 'is never earlier than the previous entry'),
  },
  {
    breaks: 'a process that was removed joins again',
    file: 'src/domain/members/decide-members.ts',
    find: "if (state.removed.has(incarnation)) return refused('REMOVED', removalOf(id));",
    replace: '',
    tests: of('unit/members/decide-members', 'refuses that process for a day, and no other'),
  },
  {
    breaks: 'the format is raised although an electable member has not announced it',
    file: 'src/domain/formats/format.ts',
    find: 'if (ids.length === 0) return null;',
    replace: 'if (ids.length >= 0) return null;',
    tests: of('simulation/ledger/raising-format'),
  },
  {
    breaks: 'a client accepts replies from a past term',
    rules: [7],
    file: 'src/sdk/requests/seen-ledger.ts',
    find: 'if (!isRestored && term < this.#term && now - this.#termAt < TERM_REMEMBERED_MS) return false;',
    replace: '',
    tests: of('simulation/sdk/caller', 'a reply from an older term is ignored after one from a newer term'),
  },
];
