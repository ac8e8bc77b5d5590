/** Rules of writing to the ledger: who may append what at which sequence, and what may be revealed before the commit. */
import { fleet, of, onTheWallClock, seeds, type Mutant } from './mutant.ts';

/** The code that handles an unanswered append. */
const noAnswer = `        this.#reopen();
        break;
      default:
        assertNever(outcome);
    }
  }

  /** Reads the sequence`;
const unanswered = fleet(
  'a leader whose appends are not answered resigns, and what lands later changes nothing',
);

const unfit = of(
  'simulation/ledger/cut-off-leader',
  'a cut-off leader soon reports that it is not leading, and steps down by the append deadline',
);

export const writing: readonly Mutant[] = [
  {
    rule: '3.1',
    breaksAlso: [1, 2],
    breaks: 'a candidate leads as soon as it has sent its term-start',
    file: 'src/runtime/election/coordinator.ts',
    find: 'this.#appender.write(data, sequence, (outcome: WriteOutcome) => {',
    replace: `this.#options.replica.receive(sequence, data);
    clock.setTimeout(() => this.#actor.send({ type: 'append.committed' }), 0);
    this.#appender.write(data, sequence, (outcome: WriteOutcome) => {`,
    tests: seeds,
  },
  {
    rule: '3.1',
    breaksAlso: [2],
    breaks: 'a claim is written behind entries that were not read',
    file: 'src/runtime/election/coordinator.ts',
    find: "else if (state.sequence >= last) this.#actor.send({ type: 'caughtUp' });",
    replace: "else if (last >= 0) this.#actor.send({ type: 'caughtUp' });",
    tests: of('simulation/ledger/claims', 'a stale claim catches up and wins'),
  },
  {
    rule: '3.1',
    breaksAlso: [1, 2],
    breaks: 'an agent leads on reading its own id in a term-start, even without an acknowledgement',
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
    rule: '3.1',
    breaks: 'the term goes up by two',
    file: 'src/runtime/election/coordinator.ts',
    find: 'term: state.term + 1,',
    replace: 'term: state.term + 2,',
    tests: fleet('a trigger raises the term by one, and the best leads again'),
  },
  {
    rule: '3.1',
    breaks: 'the fencing token is the number of the term, and not the sequence of its start',
    file: 'src/domain/fleet/apply.ts',
    find: 'state.fencingToken = state.sequence;',
    replace: 'state.fencingToken = state.term;',
    tests: of('unit/fleet/apply', 'records its leader, its token and how the previous term ended'),
  },
  {
    rule: '3.1',
    breaks: 'a non-member or draining agent campaigns while there is a leader',
    file: 'src/runtime/election/candidacy.ts',
    find: "return !isLeaderAlive || (this.#isMember() && state().members.get(id)?.status === 'alive');",
    replace: "return !isLeaderAlive || id !== '';",
    tests: of(
      'unit/leadership/candidacy',
      'a non-member or draining agent is a candidate only while there is no leader',
    ),
  },
  {
    rule: '3.1',
    breaks: 'a term-start omits the candidates',
    file: 'src/runtime/election/coordinator.ts',
    find: 'candidates: claim.candidates,',
    replace: 'candidates: [],',
    tests: of(
      'simulation/leadership/elections',
      'any client can read the leader, its term and start time, the candidates and the election count',
    ),
  },
  {
    rule: '3.1',
    breaks: 'a term-start omits its cause',
    file: 'src/runtime/election/coordinator.ts',
    find: 'cause: state.handover === null ? claim.cause : causeOf(state.handover),',
    replace: "cause: 'start',",
    tests: of(
      'simulation/leadership/elections',
      'any client can read the leader, its term and start time, the candidates and the election count',
    ),
  },
  {
    rule: '3.1',
    breaks: 'a term-start does not say how long it took',
    file: 'src/runtime/election/coordinator.ts',
    find: 'const durationMs = Math.round(clock.now() - claim.since);',
    replace: 'const durationMs = 0;',
    tests: of(
      'simulation/leadership/elections',
      'any client can read the leader, its term and start time, the candidates and the election count',
    ),
  },
  {
    rule: '3.2',
    breaksAlso: [3],
    breaks: 'a leader whose sequence is taken continues at the next: compare-and-set becomes a plain append',
    file: 'src/runtime/ledger/appender.ts',
    find: "this.#finish(sameBytes(outcome.data, write.data) ? 'committed' : 'foreign');",
    replace: `if (sameBytes(outcome.data, write.data)) this.#finish('committed');
        else {
          this.#write = { ...write, sequence: write.sequence + 1 };
          this.#send();
        }`,
    tests: seeds,
  },
  {
    rule: '3.2',
    breaksAlso: [3],
    breaks: 'an append does not say which sequence it expects',
    file: 'src/nats/ledger/ledger-connection.ts',
    find: "headers: { 'Nats-Expected-Last-Sequence': String(entry.expectedLast) },",
    replace: 'headers: {},',
    tests: of('conformance/nats', 'lets exactly one of two racing connections win each of fifty sequences'),
  },
  {
    rule: '3.3',
    breaks: 'the next append does not wait for the one in flight',
    file: 'src/runtime/leader/committer.ts',
    find: 'if (this.#isInFlight || this.#isStopped) return;',
    replace: 'if (this.#isStopped) return;',
    tests: seeds,
  },
  {
    rule: '3.3',
    breaks: 'the events of one decision are in entries of their own',
    file: 'src/runtime/leader/committer.ts',
    find: `const entry = this.#openEntry() ?? this.#open();
    apply(`,
    replace: `const entry = this.#open();
    apply(`,
    tests: of('simulation/ledger/committer', 'the events of one decision share one entry'),
  },
  {
    rule: '3.3',
    breaks: 'an entry has no size limit',
    file: 'src/runtime/leader/committer.ts',
    find: 'if (size > entryBytesMax || entry.events.length >= entryEventsMax) this.#open();',
    replace: '',
    tests: of('simulation/ledger/committer', 'an entry is limited in bytes and in events'),
  },
  {
    rule: '3.4',
    breaksAlso: [4],
    breaks: 'a refused append is treated as foreign without reading its sequence',
    file: 'src/runtime/ledger/appender.ts',
    find: `case 'refused':
        this.#inspect(write);`,
    replace: `case 'refused':
        this.#finish('foreign');`,
    tests: fleet('a leader stays when its append is stored but not acknowledged'),
  },
  {
    rule: '3.4',
    breaksAlso: [4],
    breaks: 'any entry at the sequence is treated as our own',
    file: 'src/runtime/ledger/appender.ts',
    find: "sameBytes(outcome.data, write.data) ? 'committed' : 'foreign'",
    replace: "'committed'",
    tests: of(
      'simulation/ledger/appender',
      'a sequence that holds different bytes is foreign, even at equal length',
    ),
  },
  {
    rule: '3.4',
    breaksAlso: [4],
    breaks: 'a purged sequence is treated as our own',
    file: 'src/runtime/ledger/appender.ts',
    find: `case 'compacted':
        this.#finish('foreign');`,
    replace: `case 'compacted':
        this.#finish('committed');`,
    tests: of('simulation/ledger/appender', 'a purged sequence is foreign'),
  },
  {
    rule: '3.4',
    breaks: 'an entry that the server cannot read is taken for purged',
    file: 'src/nats/ledger/ledger-connection.ts',
    find: "else done({ kind: 'unavailable', reason: unreadableText(",
    replace: "else done({ kind: 'compacted', reason: unreadableText(",
    tests: of('conformance/nats', 'keeps its bounds and lists, and reports what it cannot read'),
  },
  {
    rule: '3.7',
    breaks: 'a snapshot that the server cannot read is dropped',
    file: 'src/snapshots/protocol.ts',
    find: "return { kind: 'unreadable' };",
    replace: "return { kind: 'corrupt', reason: '' };",
    tests: of(
      'simulation/ledger/read-faults',
      'a snapshot whose chunk cannot be read is neither relied on nor dropped',
    ),
  },
  {
    rule: '3.6',
    breaks: 'a replica takes an entry that the server cannot read for lost',
    file: 'src/runtime/ledger/replica.ts',
    find: 'else if (first <= needed)',
    replace: 'else if (false)',
    tests: of('simulation/ledger/read-faults', 'an agent that starts while %s waits, and then catches up'),
  },
  {
    rule: '3.4',
    breaks: 'an entry is read from any replica, which may not have it yet',
    file: 'src/nats/ledger/ledger-connection.ts',
    find: 'verb: `STREAM.MSG.GET.${this.#stream}`',
    replace: 'verb: `DIRECT.GET.${this.#stream}`',
    tests: of('conformance/nats', 'distinguishes an unwritten sequence from a purged one'),
  },
  {
    rule: '3.4',
    breaks: 'the ledger is created so that any of its copies answers reads',
    file: 'src/nats/streams/stream-config.ts',
    find: 'allow_direct: false,',
    replace: 'allow_direct: true,',
    tests: of(
      'conformance/nats-stream',
      'is created with the required configuration, and accepted on reopening',
    ),
  },
  {
    rule: '3.4',
    breaks: 'a leader that finds a foreign entry keeps its uncommitted state',
    file: 'src/runtime/election/coordinator.ts',
    find: 'else this.#options.replica.restart();',
    replace: 'else this.#options.replica.follow();',
    tests: fleet('a frozen leader is replaced, learns of it when it thaws, and can lead again'),
  },
  {
    rule: '3.4',
    breaks: 'an append carries a message id, which the broker looks at before the expected sequence',
    file: 'src/nats/ledger/ledger-connection.ts',
    find: "headers: { 'Nats-Expected-Last-Sequence': String(entry.expectedLast) },",
    replace:
      "headers: { 'Nats-Expected-Last-Sequence': String(entry.expectedLast), 'Nats-Msg-Id': String(entry.expectedLast) },",
    tests: of('conformance/nats-stream', 'receives appends with an expected sequence and no message id'),
  },
  {
    rule: '3.5',
    breaksAlso: [5],
    breaks: 'an unanswered append is treated as stored',
    file: 'src/runtime/ledger/appender.ts',
    find: noAnswer,
    replace: noAnswer.replace(
      '        this.#reopen();\n',
      `        this.#finish('committed');
`,
    ),
    tests: unanswered,
  },
  {
    rule: '3.5',
    breaksAlso: [5],
    breaks: 'an unanswered append is resent at the next sequence',
    file: 'src/runtime/ledger/appender.ts',
    find: noAnswer,
    replace: noAnswer.replace(
      '        this.#reopen();\n',
      `        this.#write = { ...write, sequence: write.sequence + 1 };
        this.#reopen();
`,
    ),
    tests: unanswered,
  },
  {
    rule: '3.5',
    breaksAlso: [5],
    breaks: 'an unresolved append is rewritten at the same sequence with newer events',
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
    rule: '3.5',
    breaksAlso: [5],
    breaks: 'an inconclusive reply counts as "not stored"',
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
    rule: '3.8',
    breaksAlso: [16],
    breaks: 'an append without an answer is sent again over the same connection',
    file: 'src/runtime/ledger/appender.ts',
    find: noAnswer,
    replace: noAnswer.replace('this.#reopen();', 'this.#later(write);'),
    tests: of('simulation/ledger/appender', 'an unanswered append is retried on a new connection'),
  },
  {
    rule: '3.8',
    breaksAlso: [9],
    breaks: 'how long nothing could be appended is measured by the wall clock',
    file: 'src/runtime/ledger/appender.ts',
    find: `this.#options = options;
    this.#disconnectedSince = options.`,
    replace: `this.#options = ${onTheWallClock};
    this.#disconnectedSince = this.#options.`,
    tests: of('simulation/ledger/appender', 'time without a connection is not measured by the wall clock'),
  },
  {
    rule: '3.8',
    breaksAlso: [9],
    breaks: 'every deadline of a process is measured by its wall clock',
    file: 'src/nats/clock.ts',
    find: 'now: () => performance.now(),',
    replace: 'now: () => Date.now(),',
    tests: of('unit/nats/clock', "a process's clock is unaffected when the wall clock is set %s by an hour"),
  },
  {
    rule: '3.8',
    breaksAlso: [16],
    breaks: 'a leader that cannot resolve an append keeps leading for ever',
    file: 'src/runtime/ledger/appender.ts',
    find: "this.#finish('unresolved'), this.patienceMs);",
    replace: 'undefined, this.patienceMs);',
    tests: of(
      'simulation/ledger/appender',
      'an append whose outcome stays unknown past the deadline is unresolved',
    ),
  },
  {
    rule: '3.8',
    breaksAlso: [16],
    breaks: "the ledger's connection reconnects by itself, so older writes land after newer ones",
    file: 'src/nats/ledger/ledger.ts',
    find: 'connectNats(address, null,',
    replace: 'connectNats(address, new Redial(this.#options),',
    tests: of(
      'integration/own-connections',
      'connections are opened through the caller, without reconnects where required, and all are closed',
    ),
  },
  {
    rule: '3.8',
    breaksAlso: [16],
    breaks: 'there are no pings, so a silently dead link goes undetected',
    file: 'src/nats/connection/connection.ts',
    find: 'const pingIntervalMs = 1_000;',
    replace: 'const pingIntervalMs = 120_000;',
    tests: of(
      'integration/own-connections',
      'connections are opened through the caller, without reconnects where required, and all are closed',
    ),
  },
  {
    rule: '3.8',
    breaksAlso: [16],
    breaks: 'an idle leader without a ledger connection keeps leading',
    file: 'src/runtime/leader/watches/member-watch.ts',
    find: "if (this.#leader.phase !== 'over' && appender.disconnectedMs() > appender.patienceMs)\n      onOver('unresolved');",
    replace: "if (appender.disconnectedMs() < 0) onOver('unresolved');",
    tests: unfit,
  },
  {
    rule: '3.8',
    breaksAlso: [17],
    breaks: 'three replicas get no longer append timeout than one, so a broker fail-over ends the term',
    file: 'src/runtime/ledger/appender.ts',
    find: 'return this.#replicas > 1 ? settings.appendResignReplicatedMs : TIMEOUTS_MAX * settings.appendTimeoutMs;',
    replace: 'return TIMEOUTS_MAX * settings.appendTimeoutMs;',
    tests: of(
      'simulation/ledger/appender',
      "on a replicated stream, an append waits out the stream's fail-over",
    ),
  },
  {
    rule: '3.8',
    breaks: 'a leader without a ledger connection reports that it leads',
    file: 'src/runtime/election/coordinator.ts',
    find: 'return this.#appender.mayFailOver || this.#appender.disconnectedMs() < UNFIT_MS;',
    replace: 'return true;',
    tests: unfit,
  },
  {
    rule: '3.9',
    breaksAlso: [7],
    breaks: 'while the connection is down, what is published is kept by the library and sent later',
    file: 'src/nats/bus/bus.ts',
    find: 'if (!this.isOnline || !this.#outbound.hasCapacity) return false;',
    replace: 'if (!this.#outbound.hasCapacity) return false;',
    tests: of(
      'conformance/nats',
      'refuses to publish while offline, and never sends a refused message later',
    ),
  },
  {
    rule: '3.9',
    breaksAlso: [7],
    breaks: 'an agent takes work that is meant for another incarnation',
    file: 'src/runtime/agent/inbox.ts',
    find: 'if (work.to !== incarnation) {',
    replace: 'if (work.to === incarnation && work.to !== incarnation) {',
    tests: fleet('a process whose id was taken while it was frozen stops its work and ends'),
  },
  {
    rule: '3.9',
    breaksAlso: [7],
    breaks: 'an agent takes work of a leader whose term is over',
    file: 'src/runtime/agent/inbox.ts',
    find: 'if (work.term < term()) return {};',
    replace: '',
    tests: of(
      'simulation/messaging/stale-messages',
      'an assignment from a past term is answered but not run',
    ),
  },
  {
    rule: '3.9',
    breaksAlso: [7],
    breaks: 'orders from a past leader put agents to sleep',
    file: 'src/runtime/heartbeats/directive-watch.ts',
    find: 'if (this.#isOutdone(directives)) return;\n    onClaim?.(directives);\n    if (directives.term < term()) return;',
    replace: '',
    tests: of('simulation/messaging/stale-messages', 'commands from a past term are ignored'),
  },
  {
    rule: '3.10',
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
    rule: '3.10',
    breaks: 'a leader that handed over campaigns at once against its successors',
    file: 'src/runtime/election/candidacy.ts',
    find: "return shouldNot || members.get(id)?.status === 'draining';",
    replace: 'return false;',
    tests: of(
      'unit/leadership/candidacy',
      'an agent that handed over to a better one lets the others go first',
    ),
  },
  {
    rule: '3.10',
    breaks: 'a leader that handed over never campaigns again, even if no other agent claims',
    file: 'src/runtime/election/candidacy.ts',
    find: 'const patience = this.#isReluctant() ? HANDOVER_PATIENCE_MS : 0;',
    replace: 'const patience = this.#isReluctant() ? 1e9 : 0;',
    tests: fleet('a leader that loses most of its members at once hands over, once'),
  },
  {
    rule: '3.10',
    breaks: 'a better agent that joins later deposes a healthy leader although preemption is off',
    file: 'src/domain/leadership/preemption.ts',
    find: 'const isOutscored = preemptMargin > 0 && best !== null && best - own > preemptMargin;',
    replace: 'const isOutscored = best !== null && best - own > preemptMargin;',
    tests: of('unit/leadership/preemption', 'preemption is off by default'),
  },
];
