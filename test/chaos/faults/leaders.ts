/** Faults of leaders and candidates: deaths, partitions, wrong clocks and lost replies. */
import { adapter, faulty, scenario, of, simulated, type Fault } from './fault.ts';

export const leaders: readonly Fault[] = [
  {
    number: 1,
    fault:
      'a leader is killed with SIGKILL at each stage of an append: unsent, sent, stored, acknowledged, not yet dispatched',
    invariant:
      'acknowledged writes survive; others appear at most once; nothing is dispatched without its entry',
    parts: [
      {
        when: 'before it is sent; stored; acknowledged and not dispatched',
        tests: faulty('killing a leader with its append at "%s" loses no acknowledged task'),
      },
      {
        when: 'sent and not stored yet',
        tests: scenario(
          'delayed-appends',
          'the next leader builds on an append that lands after its leader was killed',
          'a delayed append is refused and has no effects once another term has taken its sequence',
        ),
      },
      {
        when: 'repeatedly, with open votes and HTTP posts',
        tests: [
          ...of(
            'test/integration/leader-kills.test.ts',
            'killing leaders during votes and tasks loses no ballot, decision or outcome',
          ),
          ...of(
            'test/http/leader-kill.test.ts',
            'a leader killed under 200 posts a second: every 201 is listed once, and reads never fail',
          ),
        ],
      },
    ],
  },
  {
    number: 2,
    fault: 'a leader is stopped (SIGSTOP) until another leads and works, then resumes',
    invariant:
      'no entry of the old term after the new term-start; the old leader steps down at the first refusal; no effect with the old term is accepted',
    parts: [
      {
        when: 'a real process',
        tests: faulty('a frozen leader disrupts nothing when it thaws after being replaced'),
      },
      {
        when: 'simulated, and it can lead again',
        tests: simulated('a frozen leader is replaced, learns of it when it thaws, and can lead again'),
      },
    ],
  },
  {
    number: 3,
    fault: 'an append is delayed in transit, and released much later',
    invariant: 'it is stored only if its sequence is still free; histories agree',
    parts: [
      {
        when: 'its leader is stopped, and another term has taken the sequence',
        tests: scenario(
          'delayed-appends',
          'a delayed append is refused and has no effects once another term has taken its sequence',
        ),
      },
      {
        when: 'its leader is killed, and the sequence is free',
        tests: scenario(
          'delayed-appends',
          'the next leader builds on an append that lands after its leader was killed',
        ),
      },
      {
        when: 'its leader has sent it again',
        tests: scenario(
          'delayed-appends',
          'a stalled append is resent at the same sequence, and the late copy changes nothing',
        ),
      },
    ],
  },
  {
    number: 4,
    fault: 'a leader is cut off from all servers',
    invariant: 'it stops leading by its own monotonic deadline; one new term',
    parts: [
      {
        when: 'its connections are closed or stalled',
        tests: scenario('cuts', 'an unreachable leader (%s) steps down, and exactly one new term begins'),
      },
      {
        when: 'in another region than the ledger',
        tests: of(
          'test/infra/two-regions.test.ts',
          "a leader in the other region steps down after a %s, and the ledger's region elects another",
        ),
      },
    ],
  },
  {
    number: 5,
    fault: 'a one-way cut: a leader can send but not receive',
    invariant: 'the outcome of its appends is resolved, and no sequence gets a second content',
    parts: [
      {
        when: 'its append is stored but not acknowledged',
        tests: scenario('cuts', 'appends of a leader that can send but not receive are stored exactly once'),
      },
    ],
  },
  {
    number: 10,
    fault: 'the wall clock of a leader is an hour wrong, or jumps back',
    invariant: 'safety does not depend on it; reconnects and heartbeats continue',
    parts: [
      {
        when: 'ahead or behind, over a fail-over',
        tests: [
          ...faulty(
            'a fail-over to a process whose clock is an hour %s expires nothing early and hangs nothing',
          ),
          ...of('test/simulation/leadership/clocks.test.ts', '%s: no deadline expires early or never'),
        ],
      },
      {
        when: 'corrected while it leads',
        tests: of(
          'test/simulation/leadership/clocks.test.ts',
          'and is corrected during its term: no deadline expires early or never',
        ),
      },
      {
        when: 'jumps back while it reconnects',
        tests: adapter('reconnects at once though the wall clock went back by an hour'),
      },
    ],
  },
  {
    number: 11,
    fault: 'a lease expires early, or never, by the clock of the server',
    invariant: 'safety is unaffected; fail-over time depends only on failure detection',
    parts: [
      {
        when: 'there is no lease, and nothing in the streams expires by a clock of the server',
        tests: [
          ...of('test/integration/broken-stream.test.ts', 'already exists with %s'),
          ...of(
            'test/conformance/nats-stream.test.ts',
            'is created with the required configuration, and accepted on reopening',
          ),
        ],
      },
      {
        when: 'a silent leader is replaced without any lease expiring',
        tests: [
          ...faulty('a frozen leader disrupts nothing when it thaws after being replaced'),
          ...simulated('a frozen leader is replaced, learns of it when it thaws, and can lead again'),
        ],
      },
      {
        when: 'the clock of a running server jumps',
        notHere:
          'a machine has one wall clock for all its processes, and the statically linked nats-server cannot be given a fake one',
      },
    ],
  },
  {
    number: 13,
    fault: '1 % to 20 % of acknowledgements are lost at random',
    invariant: 'each entry is stored once, and throughput recovers afterwards',
    parts: [
      {
        when: 'one in five, on a real server',
        tests: scenario(
          'delayed-appends',
          'losing one acknowledgement in five causes no duplicate task and no election, and the resends end with the losses',
        ),
      },
      {
        when: 'with every other fault of the ledger, simulated',
        tests: of(
          'test/simulation/ledger/appender.test.ts',
          'each sequence gets one content under every ledger fault (seed %i)',
        ),
      },
    ],
  },
  {
    number: 19,
    fault: 'a hundred simultaneous candidates; a leader with flapping health',
    invariant: 'a bounded number of terms; nobody starves',
    parts: [
      {
        when: 'a hundred, simulated',
        tests: scenario(
          'candidates',
          "a leader's death among a hundred electable agents causes exactly one new term",
        ),
      },
      {
        when: 'processes that each consider themselves the best',
        tests: faulty('two processes that claim at once never start the same term'),
      },
      {
        when: 'flapping health',
        tests: [
          ...scenario('candidates', 'a leader with flapping health stays leader'),
          ...of(
            'test/integration/leading.test.ts',
            'with a margin and a tenure, a better agent takes over once',
          ),
        ],
      },
    ],
  },
];
