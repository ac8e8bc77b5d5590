/** Faults of followers and working agents, and malicious clients. */
import { adapter, faulty, permissions, scenario, snapshots, of, type Fault } from './fault.ts';

export const others: readonly Fault[] = [
  {
    number: 14,
    fault: 'ballots and heartbeats are lost, doubled, late, or said again after a reconnect',
    invariant: 'none counts for another election, term or attempt than its own',
    parts: [
      {
        when: 'said again, twice, after elections, a death and a new process of the same name',
        tests: scenario(
          'stale-messages',
          'replayed ballots, reports, heartbeats and candidacies are ignored after elections and deaths',
        ),
      },
      {
        when: 'said again by somebody else who may say it',
        tests: permissions('permissions-forged', 'a message replayed by a permitted user changes nothing'),
      },
      {
        when: 'a beat that is overtaken',
        tests: of('test/unit/roster.test.ts', 'ignores an out-of-order heartbeat of the same process'),
      },
      {
        when: 'lost, doubled, late and out of order at random, simulated',
        tests: of('test/simulation/seeds.test.ts', 'seed %i'),
      },
    ],
  },
  {
    number: 15,
    fault:
      'the ledger is shortened: a follower lags, somebody joins, a writer dies at any step, an old leader purges late',
    invariant: 'every copy of the state is the same; nothing newer than the snapshot is removed',
    parts: [
      {
        when: 'while servers die, and whoever comes later goes on from a snapshot',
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
            'test/simulation/ledger-snapshots.test.ts',
            'whose writer crashes between two chunks is not visible, and is removed when it is old',
          ),
          ...of(
            'test/simulation/snapshotter-crashes.test.ts',
            'the next snapshotter recovers from a crash at any step %s',
          ),
        ],
      },
      {
        when: 'a purge comes late, or again',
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
        when: 'it wakes, done, when another has begun them',
        tests: scenario(
          'stale-messages',
          'late reports of a frozen agent are refused, and another agent completes each task once',
        ),
      },
      {
        when: 'its handler is told to stop',
        tests: of(
          'test/simulation/attempts.test.ts',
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
    fault: 'a follower stands still while a flood is written',
    invariant: 'its memory is bounded, and it catches up without a gap',
    parts: [
      {
        when: 'a real process, and what it would read next is gone by then',
        tests: scenario(
          'frozen-standby',
          'a standby frozen during a flood catches up without buffering the backlog in memory',
        ),
      },
      {
        when: 'a backlog larger than what the server sends ahead; a message lost on the way',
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
        when: 'too large, too deep, or plain nonsense',
        tests: permissions(
          'permissions-forged',
          'under floods of permitted messages the fleet works within its memory, and logs once a second',
        ),
      },
    ],
  },
];
