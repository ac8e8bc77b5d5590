/** Faults of followers and working agents, and malicious clients. */
import { adapter, faulty, permissions, scenario, snapshots, of, type Fault } from './fault.ts';

export const others: readonly Fault[] = [
  {
    number: 14,
    fault: 'ballots and heartbeats are lost, duplicated, late, or replayed after a reconnect',
    invariant: 'none counts for another election, term or attempt than its own',
    parts: [
      {
        when: 'replayed twice, after elections, a death and a new process with the same id',
        tests: scenario(
          'stale-messages',
          'replayed ballots, reports, heartbeats and candidacies are ignored after elections and deaths',
        ),
      },
      {
        when: 'replayed by another permitted user',
        tests: permissions('permissions-forged', 'a message replayed by a permitted user changes nothing'),
      },
      {
        when: 'an out-of-order heartbeat',
        tests: of(
          'test/unit/members/roster.test.ts',
          'ignores an out-of-order heartbeat of the same process',
        ),
      },
      {
        when: 'lost, duplicated, delayed and reordered at random, simulated',
        tests: of('test/simulation/fleet/seeds.test.ts', 'seed %i'),
      },
    ],
  },
  {
    number: 15,
    fault:
      'the ledger is compacted: a follower lags, an agent joins, a writer dies at any step, an old leader purges late',
    invariant: 'every copy of the state is the same; nothing newer than the snapshot is removed',
    parts: [
      {
        when: 'while servers die, and later agents start from a snapshot',
        tests: of(
          'test/integration/cluster.test.ts',
          'a three-replica ledger is compacted while servers are killed, and later agents start from a snapshot',
        ),
      },
      {
        when: 'a follower lags',
        tests: [
          ...snapshots('an agent that was cut off during compaction resumes from a snapshot'),
          ...scenario(
            'frozen-standby',
            'a standby frozen during a flood catches up without buffering the backlog in memory',
          ),
        ],
      },
      {
        when: 'somebody joins',
        tests: snapshots('an agent that joins after a purge starts from a snapshot, and can lead'),
      },
      {
        when: 'the writer of a snapshot dies at any step',
        tests: [
          ...of(
            'test/simulation/engine/ledger-snapshots.test.ts',
            'whose writer crashes between two chunks is not visible, and is removed when it is old',
          ),
          ...of(
            'test/simulation/ledger/snapshotter-crashes.test.ts',
            'the next snapshotter recovers from a crash at any step %s',
          ),
        ],
      },
      {
        when: 'a purge is late or repeated',
        tests: [
          ...of(
            'test/conformance/nats.test.ts',
            'removes nothing more when repeated with the same or a lower sequence',
          ),
          ...snapshots(
            'a standby does not compact a stream that was recreated without its knowledge',
            'a state whose ledger is %s is not saved, and nothing is purged for it',
          ),
        ],
      },
      {
        when: 'copies of the state',
        tests: of(
          'test/integration/state-hash.test.ts',
          'the leader, standbys, a full replay and a snapshot replay agree on the state at a sequence',
        ),
      },
    ],
  },
  {
    number: 17,
    fault: 'an agent sleeps past its tasks and then reports; a result is sent twice; two agents, one task',
    invariant: 'one result is accepted; older attempts are refused, and on record',
    parts: [
      {
        when: 'it wakes with results after another agent has started the tasks',
        tests: scenario(
          'stale-messages',
          'late reports of a frozen agent are refused, and another agent completes each task once',
        ),
      },
      {
        when: 'its handler is told to stop',
        tests: of(
          'test/simulation/tasks/attempts.test.ts',
          "an attempt lost while running counts, and the thawed agent's report is refused and its handler aborted",
        ),
      },
      {
        when: 'a result is sent twice',
        tests: scenario(
          'stale-messages',
          'replayed ballots, reports, heartbeats and candidacies are ignored after elections and deaths',
        ),
      },
      {
        when: 'it was removed while it slept',
        tests: faulty('a removed agent that was frozen does no harm when it thaws, and ends'),
      },
    ],
  },
  {
    number: 18,
    fault: 'a follower is frozen during a flood of writes',
    invariant: 'its memory is bounded, and it catches up without a gap',
    parts: [
      {
        when: 'a real process whose next entries have been purged meanwhile',
        tests: scenario(
          'frozen-standby',
          'a standby frozen during a flood catches up without buffering the backlog in memory',
        ),
      },
      {
        when: 'a backlog larger than the flow control window; a message lost in transit',
        tests: adapter(
          'keeps up with a backlog larger than its flow control window, in order',
          'misses nothing when a message is lost in transit',
        ),
      },
    ],
  },
  {
    number: 21,
    fault:
      "a hostile agent: others' heartbeats, votes and results; forged reply subjects; messages too large or too deep",
    invariant: 'denied by the server or dropped; nothing of it is in the ledger',
    parts: [
      {
        when: "others' subjects",
        tests: permissions(
          'permissions',
          "%s may not publish as another user or on other roles' subjects",
          "%s may not subscribe to others' inboxes, replies or the private root",
        ),
      },
      {
        when: 'forged reply subjects, names in bodies, headers of JetStream',
        tests: [
          ...permissions(
            'permissions-forged',
            'a forged reply subject gets no reply, for any role and permitted request',
            'the subject identifies the sender, and a name in the body is refused or ignored',
            'JetStream and tracing headers do not affect the ledger',
          ),
          ...permissions('replies', 'no request is answered on a forged reply subject'),
        ],
      },
      {
        when: 'too large, too deep, or malformed',
        tests: permissions(
          'permissions-forged',
          'under floods of permitted messages the fleet works within its memory, and logs once a second',
        ),
      },
    ],
  },
];
