/** Faults of the servers and their disks. */
import { adapter, faulty, scenario, snapshots, of, real, type Fault } from './fault.ts';

export const servers: readonly Fault[] = [
  {
    number: 6,
    fault: 'the server that leads the ledger of three copies is killed with -9, under load',
    invariant: 'nothing acknowledged is lost; writes go on; the leader keeps its term',
    parts: [
      {
        when: 'the leader is connected to another server, and waits 25 s for them to elect',
        tests: scenario(
          'servers',
          "killing the stream's leading server under load loses nothing and keeps the fleet's leader",
        ),
      },
      {
        when: 'for as long as servers may take to elect, simulated',
        tests: of(
          'test/simulation/ledger/fail-over.test.ts',
          'the leader keeps its term during a JetStream fail-over (seed %i)',
        ),
      },
      {
        when: 'the ledger is shortened all the time',
        tests: of(
          'test/integration/cluster.test.ts',
          'a three-replica ledger is compacted while servers are killed, and later agents start from a snapshot',
        ),
      },
    ],
  },
  {
    number: 7,
    fault: 'a leader is left with the minority of the servers',
    invariant: 'the minority acknowledges nothing and marks its reads as stale; the majority elects a leader',
    parts: [
      {
        when: 'the routes between the servers are stalled',
        tests: scenario(
          'minority',
          'a leader on the minority side commits nothing and reports it, while the majority elects another',
        ),
      },
    ],
  },
  {
    number: 8,
    fault: 'all servers are killed with -9 and started again',
    invariant: 'the ledger is unchanged; the fleet recovers unaided',
    parts: [
      {
        when: 'three servers',
        tests: scenario(
          'servers',
          'killing and restarting all servers keeps every entry, and the fleet recovers unaided',
        ),
      },
      {
        when: 'one server',
        tests: [
          ...faulty('a restart of the broker under a running fleet kills no agent'),
          ...of(
            'test/infra/nats-servers.test.ts',
            'on one server keeps what was acknowledged when the server is killed',
          ),
          ...adapter('by %s keeps the bus and follower running and the ledger intact'),
        ],
      },
    ],
  },
  {
    number: 9,
    fault: 'servers lose their power, and what they had not synced',
    invariant: 'with `sync_interval: always` nothing is lost; with the default, any loss is detected',
    parts: [
      {
        when: 'a single server that syncs every write',
        tests: scenario(
          'power',
          'a power cut loses no acknowledged write on a server that syncs every write',
        ),
      },
      {
        when: 'one of three servers that sync every write, then all of them',
        tests: scenario(
          'power',
          'power cuts on one and then all three syncing servers lose no acknowledged write',
        ),
      },
      {
        when: 'the default',
        tests: scenario(
          'power',
          'agents detect a power cut on a server with default sync, and exit without writing',
        ),
      },
      {
        when: 'the tail of the ledger is lost, for any reason',
        tests: scenario(
          'power',
          'agents detect a server restored from an older store, and exit without writing',
        ),
      },
    ],
  },
  {
    number: 12,
    fault: 'disks are full, of one server and of all; the ledger reaches its byte limit',
    invariant: 'a clear refusal, nothing diverges, and the fleet goes on when there is room',
    parts: [
      {
        when: 'the disk of one of three, then of all',
        tests: scenario(
          'disk',
          'one full disk of three has no effect; three full disks stop writes until space is freed',
        ),
      },
      {
        when: 'the byte limit',
        tests: [
          ...of(
            'test/integration/cli-errors.test.ts',
            'refuses new work when its ledger is full, and says how to free space',
          ),
          ...of(
            'test/integration/doctor.test.ts',
            'that is nearly full: says that submits are refused and how to free space',
          ),
          ...snapshots('a nearly full ledger refuses new work until it is compacted, and loses nothing'),
        ],
      },
    ],
  },
  {
    number: 16,
    fault: 'the stream is deleted, recreated, or restored from an old backup',
    invariant: 'it is detected; no agent continues silently',
    parts: [
      {
        when: 'deleted, or not loaded by the server',
        tests: of(
          'test/integration/missing-ledger.test.ts',
          'after a restart of NATS with %s, agents wait, and go on with their data',
          'a waiting agent outlasts its patience, tells clients why, and ends when another ledger appears',
        ),
      },
      {
        when: 'restored under an agent that cannot lead',
        tests: of(
          'test/integration/restored-ledger.test.ts',
          'a worker joins a restored fleet whose leader has %s its last one',
        ),
      },
      {
        when: 'recreated; restored from an older copy; another ledger; a foreign entry',
        tests: of(
          'test/integration/broken-stream.test.ts',
          '%s: the agent reports it, stops writing and exits with code 1',
        ),
      },
      {
        when: "the server's whole store is replaced by an older one",
        tests: scenario(
          'power',
          'agents detect a server restored from an older store, and exit without writing',
        ),
      },
      {
        when: 'recreated or restored while no agent runs, and its snapshots remain',
        tests: [
          ...snapshots(
            'no agent leads a ledger that was recreated offline, and the old snapshots are kept',
            'no agent leads a ledger that was restored offline from an older copy',
          ),
          ...of(
            'test/integration/broken-stream.test.ts',
            'was deleted while no agent ran: a starting agent finds its snapshots, gives advice and creates no new ledger',
          ),
        ],
      },
      {
        when: 'restored together with its snapshots, while no running agent has read the lost entries',
        notHere:
          "a fleet's whole state is in its two streams, so a starting agent accepts the older copies as complete, as the operator intended",
      },
      {
        when: 'truncated by another program',
        tests: of(
          'test/integration/broken-stream.test.ts',
          'was truncated, and no snapshot covers the missing entries',
        ),
      },
    ],
  },
  {
    number: 20,
    fault: 'servers and agents are upgraded one by one',
    invariant: 'an agent that cannot read an entry stops safely; nothing is lost',
    parts: [
      {
        when: 'an entry of a newer release',
        tests: scenario(
          'newer-entries',
          'an entry %s stops every agent that cannot read it, and nothing is appended after it',
        ),
      },
      {
        when: 'servers, of the same release',
        tests: scenario('servers', 'a rolling restart of the servers under load loses nothing'),
      },
      {
        when: 'agents, of the same release',
        tests: real('a leader that leaves hands over, and its work goes on'),
      },
      {
        when: 'servers of two releases',
        notHere:
          'the tests use the one nats-server that is installed. By hand, from 2.14.9 to 2.15.1 and back, it held (`test/integration/releases.test.ts`)',
      },
      {
        when: 'agents of two releases',
        tests: of(
          'test/previous/rolling-tasks.test.ts',
          'a fleet of the previous release is upgraded, rolled back and upgraded again without loss',
        ),
      },
    ],
  },
];
