/**
 * One scripted night of the fleet `perimeter`. At 03:12:07 its leader dies with four tasks. When an operator looks six and a
 * half minutes later, one agent is suspect, one task needs a capability that no agent has any more, and a vote on isolating a
 * host is open. Tests and the screenshots in the docs use this night.
 */
import { SeededRandom } from '../../src/simulation/engine/random.ts';
import type { ChartsMessage } from '../../src/wire/views/protocol-charts.ts';
import { at, leadersCharts, profiles, heartbeats, type HeartbeatData } from './agents.ts';
import { LedgerWriter, type Work } from './ledger-writer.ts';

export interface Story {
  readonly fleet: string;
  /** The time at which the operator looks. */
  readonly now: number;
  readonly writer: LedgerWriter;
  readonly heartbeats: ReadonlyMap<string, HeartbeatData>;
  /** The progress of running tasks, by target. */
  readonly progress: ReadonlyMap<string, number>;
  /** The statecharts that each process reports. */
  readonly charts: ReadonlyMap<string, ChartsMessage>;
}

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const now = at('03:18:42.400');

export function perimeter(): Story {
  const writer = new LedgerWriter('perimeter');
  addTerms(writer);
  addMembers(writer);
  addProposals(writer);
  addFeaturedTasks(writer);
  addBackgroundTasks(writer);
  schedulesAndLimits(writer);
  writer.writeUntil(now);
  return {
    fleet: 'perimeter',
    now,
    writer,
    heartbeats,
    progress: new Map([
      ['alert 55124', 0.7],
      ['alert 55127', 0.4],
      ['evidence 2211', 0.9],
      ['10.4.7.0/24', 0.6],
      ['10.4.9.0/24', 0.2],
      ['10.4.8.0/24', 0.8],
    ]),
    charts: new Map([['hunter_2', leadersCharts]]),
  };
}

function addTerms(writer: LedgerWriter): void {
  writer.term(at('11 08:12:20'), { leader: 'hunter_1', cause: 'start', vacancyMs: 0 });
  writer.handOver(at('11 08:30:43.900'), 'leave');
  writer.term(at('11 08:30:44'), { leader: 'hunter_2', cause: 'leader.resigned', vacancyMs: 91 });
  writer.term(at('15 22:10:02'), { leader: 'hunter_1', cause: 'leader.gone', vacancyMs: 588 });
  writer.handOver(at('16 09:02:10.900'), 'leave');
  writer.term(at('16 09:02:11'), { leader: 'responder_1', cause: 'leader.resigned', vacancyMs: 84 });
  writer.handOver(at('16 09:06:29.880'), 'trigger');
  writer.term(at('16 09:06:30'), { leader: 'hunter_2', cause: 'trigger', vacancyMs: 112 });
  writer.term(at('16 19:40:15'), { leader: 'hunter_1', cause: 'leader.silent', vacancyMs: 3_400 });
  writer.term(at('03:12:08.051'), { leader: 'hunter_2', cause: 'leader.gone', vacancyMs: 639 });
}

function addMembers(writer: LedgerWriter): void {
  const join = (time: string, id: keyof typeof profiles): void => {
    writer.join(at(time), id, profiles[id]);
  };
  const gone = { reason: 'was absent for 2 s' };
  join('11 08:12:20.010', 'hunter_1');
  join('11 08:12:21', 'hunter_2');
  join('11 08:12:22', 'sensor_1');
  join('11 08:12:23', 'analyst_1');
  join('11 08:12:24', 'responder_1');
  join('11 08:12:25', 'archive_1');
  writer.leave(at('11 08:30:44.020'), 'hunter_1');
  join('15 20:41:07', 'hunter_1');
  writer.die(at('15 22:10:01.400'), 'hunter_2', { ...gone, foundAt: at('15 22:10:03.420') });
  writer.leave(at('16 09:02:11.030'), 'hunter_1');
  join('16 09:05:48', 'hunter_2');
  join('16 18:02:33', 'hunter_1');
  writer.die(at('16 19:40:11.600'), 'hunter_2', {
    reason: 'was silent until the timeout',
    foundAt: at('16 19:40:16.700'),
  });
  join('16 19:40:24', 'hunter_2');
  join('16 23:15:09', 'sandbox_1');
  join('02:31:40', 'sensor_2');
  join('02:40:51', 'responder_2');
  writer.leave(at('03:04:31.480'), 'sandbox_1');
  writer.drain(at('03:05:02'), 'archive_1');
  writer.die(at('03:12:07.412'), 'hunter_1', { ...gone, foundAt: at('03:12:10.214') });
}

function addProposals(writer: LedgerWriter): void {
  writer.propose(at('00:19:40'), {
    type: 'retention',
    description: 'Delete the samples of November',
    proposer: 'archive_1',
    ballots: [
      [900, 'archive_1', 'approve'],
      [2_100, 'hunter_1', 'reject', 'two cases are still open'],
      [3_000, 'hunter_2', 'reject'],
      [9_500, 'analyst_1', 'reject'],
      [20_200, 'sensor_1', 'reject'],
    ],
  });
  writer.submit(at('00:46:20'), {
    ...isolation('mail-01'),
    takes: 0,
    approval: {
      ...cutOff('mail-01', 'analyst_1'),
      ballots: [
        [1_100, 'analyst_1', 'approve'],
        [2_400, 'sensor_1', 'reject', 'it is a false alarm'],
      ],
    },
  });
  writer.cancel(at('00:47:03'), { type: 'isolate_host', target: 'mail-01' });
  writer.propose(at('01:11:50'), {
    type: 'rotate_key',
    description: 'Rotate the signing key',
    proposer: 'hunter_1',
    ballots: [
      [800, 'hunter_1', 'approve'],
      [1_300, 'hunter_2', 'approve'],
      [4_000, 'responder_1', 'approve'],
      [9_000, 'archive_1', 'approve'],
      [12_000, 'sensor_1', 'approve'],
    ],
  });
  writer.propose(at('01:57:30'), {
    type: 'rollout',
    description: 'Detector 4.12 to all sensors',
    proposer: 'hunter_1',
    ballots: [
      [700, 'hunter_1', 'approve'],
      [1_900, 'sensor_1', 'approve'],
    ],
  });
  writer.propose(at('02:35:52'), {
    type: 'block_range',
    description: 'Block 203.0.113.0/24 for a day',
    proposer: 'responder_1',
    ballots: [
      [600, 'responder_1', 'approve'],
      [2_000, 'hunter_1', 'reject', 'a customer is in there'],
      [2_500, 'hunter_2', 'reject'],
      [5_800, 'sensor_1', 'reject'],
      [9_100, 'analyst_1', 'approve'],
      [15_900, 'sensor_2', 'reject'],
    ],
  });
  writer.submit(at('02:50:31'), {
    ...isolation('web-02'),
    takes: 1_600,
    approval: {
      ...cutOff('web-02', 'analyst_1'),
      quorum: 0.6,
      ballots: [
        [900, 'analyst_1', 'approve', 'two indicators match'],
        [1_200, 'hunter_1', 'approve'],
        [1_900, 'hunter_2', 'approve'],
        [8_000, 'sensor_1', 'approve'],
        [21_000, 'responder_1', 'approve'],
        [33_000, 'responder_2', 'approve'],
      ],
    },
  });
  writer.propose(at('03:14:58'), {
    type: 'alert_threshold',
    description: 'Raise the alert threshold to 0.95',
    proposer: 'analyst_1',
    quorum: 1,
    ballots: [
      [700, 'analyst_1', 'approve', '212 false alarms since midnight'],
      [1_100, 'hunter_2', 'approve'],
      [1_600, 'sensor_1', 'approve'],
      [2_300, 'responder_2', 'reject', 'the two true ones were at 0.94'],
      [6_000, 'responder_1', 'approve'],
      [23_100, 'sensor_2', 'approve'],
    ],
  });
  writer.submit(at('03:17:30'), {
    ...isolation('db-07'),
    takes: Infinity,
    approval: {
      ...cutOff('db-07', 'analyst_1'),
      data: { host: 'db-07', address: '10.4.7.21', match: 0.97, undo_after_minutes: 60 },
      quorum: 0.6,
      voters: ['oncall'],
      ballots: [
        [1_020, 'analyst_1', 'approve', 'two indicators match, confidence 0.97'],
        [1_400, 'responder_1', 'approve', 'can be undone within 5 s'],
        [2_310, 'sensor_1', 'reject', 'db-07 takes backups until 04:00'],
        [4_090, 'hunter_2', 'approve', 'same file as on web-02'],
      ],
    },
  });
}

function isolation(host: string): Pick<Work, 'type' | 'target' | 'priority' | 'needs' | 'payload'> {
  return { type: 'isolate_host', target: host, priority: 9, needs: ['firewall'], payload: { host } };
}

function cutOff(host: string, proposer: string) {
  const description = `Cut ${host} off the network`;
  return { type: 'isolate_host', description, proposer, data: { host }, timeoutMs: 3 * MINUTE_MS };
}

/** The tasks that the operator will investigate. */
function addFeaturedTasks(writer: LedgerWriter): void {
  const scan = { type: 'scan', needs: ['filesystem'] };
  const triage = { type: 'triage', needs: ['reasoning'] };
  writer.submit(at('16 22:18:05'), {
    type: 'report',
    target: 'night shift',
    priority: 3,
    delayMs: at('04:00:00') - at('16 22:18:05'),
    takes: MINUTE_MS,
  });
  writer.submit(at('02:43:51'), {
    ...scan,
    target: 'mail-02',
    takes: 6_000,
    fails: Array.from({ length: 4 }, () => 'no route to host'),
  });
  writer.submit(at('03:02:10.097'), {
    type: 'detonate',
    target: 'invoice_8841.iso',
    priority: 8,
    needs: ['malware_analysis'],
    payload: { sample: 'invoice_8841.iso', minutes: 15, found_on: ['web-02', 'db-07'] },
    on: ['sandbox_1', 'hunter_1'],
    takes: Infinity,
  });
  writer.submit(at('03:04:20'), {
    type: 'archive',
    target: 'evidence 2211',
    priority: 2,
    needs: ['storage'],
    takes: Infinity,
  });
  // These die with hunter_1.
  writer.submit(at('03:11:49'), {
    ...scan,
    target: '10.4.3.0/24',
    on: ['hunter_1', 'sensor_1'],
    takes: 31_000,
  });
  writer.submit(at('03:11:52'), { ...scan, target: 'web-02', on: ['hunter_1', 'sensor_1'], takes: 24_000 });
  writer.submit(at('03:11:55'), { ...triage, target: 'alert 55098', on: ['hunter_1'], takes: 38_000 });
  // These are running when the operator looks.
  const running: readonly (readonly [time: string, target: string, agent: string, priority: number])[] = [
    ['03:18:09', '10.4.12.0/24', 'hunter_2', 5],
    ['03:18:11', '10.4.8.0/24', 'sensor_2', 5],
    ['03:18:20', '10.4.7.0/24', 'sensor_1', 9],
    ['03:18:33', '10.4.9.0/24', 'sensor_1', 5],
    ['03:18:36', 'web-05', 'sensor_2', 5],
    ['03:18:40', 'mail-01', 'sensor_1', 5],
  ];
  for (const [time, target, agent, priority] of running)
    writer.submit(at(time), { ...scan, target, on: [agent], priority, takes: Infinity });
  writer.submit(at('03:18:41'), {
    type: 'block_address',
    target: '192.0.2.77',
    priority: 7,
    needs: ['firewall'],
    on: ['responder_1'],
    takes: Infinity,
  });
  writer.submit(at('03:17:58'), {
    type: 'block_address',
    target: '198.51.100.23',
    priority: 7,
    needs: ['firewall'],
    takes: 14_000,
    fails: Array.from({ length: 4 }, () => 'the firewall did not answer'),
  });
  // After hunter_1's death, alerts arrive faster than analyst_1 can handle them.
  for (let number = 0; number < 14; number += 1) {
    writer.submit(at('03:14:52') + number * 15_300, {
      ...triage,
      target: `alert ${55_109 + number * 3}`,
      takes: 71_000 + 1_900 * (number % 4),
    });
  }
}

/** One schedule skips ticks, one fails and one is paused. Each of two limits holds some tasks. */
function schedulesAndLimits(writer: LedgerWriter): void {
  const start = at('02:10:00');
  const scan = { type: 'scan', needs: ['filesystem'], on: ['hunter_2'] };
  const block = { type: 'block_address', needs: ['firewall'] };
  writer.schedule(start, 'sweep', { everyMs: 10 * MINUTE_MS }, (tickAt) => ({
    ...scan,
    target: 'all hosts',
    takes: (tickAt === at('02:40:00') ? 27 : 2) * MINUTE_MS,
  }));
  writer.schedule(start, 'blocklist', { cron: '0,30 * * * *', timezone: 'UTC' }, (tickAt) => ({
    ...block,
    target: 'published list',
    takes: 20 * SECOND_MS,
    fails: tickAt === at('03:00:00') ? Array.from({ length: 4 }, () => 'the list is empty') : [],
  }));
  writer.schedule(start, 'nightly', { cron: '30 3 * * *', timezone: 'Europe/Berlin' }, () => ({
    type: 'report',
    target: 'yesterday',
    takes: 9 * MINUTE_MS,
  }));
  writer.schedule(start, 'rotate', { everyMs: 15 * MINUTE_MS }, () => ({
    type: 'archive',
    target: 'logs',
    takes: MINUTE_MS,
  }));
  writer.pause(at('03:04:10'), 'schedule:rotate', { by: 'oncall', reason: 'disk replacement' });
  writer.limit(start, 'site:*', { running: 1 });
  writer.limit(start, 'capability:firewall', { running: 4 });
  writer.limit(start, 'feed:partner', { starts: 2, perMs: 5 * MINUTE_MS });
  for (const number of [1, 2, 3, 4]) {
    const time = at('03:17:00') + number * SECOND_MS;
    writer.submit(time, { ...scan, target: `lon-${number}`, group: 'site:lon', takes: Infinity });
    writer.submit(time, { ...block, target: `203.0.113.${number}`, group: 'feed:partner', takes: 900 });
  }
}

/** Background load: about forty tasks a minute around the incident, and occasional ones during the previous day. */
function addBackgroundTasks(writer: LedgerWriter): void {
  const random = new SeededRandom('ordinary');
  const flow = (
    { from, to, everyMs }: { readonly from: number; readonly to: number; readonly everyMs: number },
    work: (number: number) => Work,
  ): void => {
    let number = 0;
    for (let time = from; time < to; time += everyMs * -Math.log(1 - random.next())) {
      const next = work(number);
      number += 1;
      // Background tasks end before the operator looks.
      if (time + next.takes + SECOND_MS < now) writer.submit(Math.round(time), next);
    }
  };
  const byte = (): number => 1 + random.below(254);
  const scan = (): Work => ({
    type: 'scan',
    target: `10.4.${byte()}.${byte()}`,
    needs: ['filesystem'],
    takes: Math.round(random.within({ min: 900, max: 5_200 })),
    result: { findings: 0 },
  });
  const triage = (number: number): Work => ({
    type: 'triage',
    target: `alert ${54_960 + number}`,
    needs: ['reasoning'],
    takes: Math.round(random.within({ min: 9_000, max: 26_000 })),
    result: { verdict: 'harmless' },
  });
  const block = (): Work => ({
    type: 'block_address',
    target: `198.51.100.${byte()}`,
    needs: ['firewall'],
    priority: 7,
    takes: Math.round(random.within({ min: 300, max: 2_200 })),
  });
  const archive = (number: number): Work => ({
    type: 'archive',
    target: `evidence ${2_140 + number}`,
    needs: ['storage'],
    priority: 2,
    takes: Math.round(random.within({ min: 8_000, max: 31_000 })),
  });
  const [dayBefore, busy] = [at('16 03:20:00'), at('02:40:00')];
  flow({ from: dayBefore, to: busy, everyMs: 4 * MINUTE_MS }, scan);
  flow({ from: dayBefore + 1, to: busy, everyMs: 25 * MINUTE_MS }, (number) => triage(number - 80));
  flow({ from: dayBefore + 2, to: busy, everyMs: 20 * MINUTE_MS }, block);
  flow({ from: dayBefore + 3, to: busy, everyMs: 60 * MINUTE_MS }, (number) => archive(number - 40));
  flow({ from: busy, to: now, everyMs: 1_800 }, scan);
  flow({ from: busy, to: at('03:14:40'), everyMs: 28 * SECOND_MS }, triage);
  flow({ from: busy, to: now, everyMs: 12 * SECOND_MS }, block);
  flow({ from: busy, to: at('03:03:50'), everyMs: 44 * SECOND_MS }, archive);
}
