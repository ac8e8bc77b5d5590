/** The agents of the fleet `perimeter`: their profiles, heartbeats and statecharts. */
import type { Profile } from '../../src/domain/base/events.ts';
import type { ChartsMessage } from '../../src/wire/views/protocol-charts.ts';

/** Parses a UTC time of that night (`03:12:08.051`) or of another day of its month (`16 19:40:15`). */
export function at(text: string): number {
  const [time = '', day = '17'] = text.split(' ').reverse();
  return Date.parse(`2026-12-${day}T${time}Z`);
}

const base = { electable: true, labels: { zone: 'fra', version: '2.14.0' } };
export const profiles = {
  hunter_1: {
    ...base,
    capabilities: ['filesystem', 'malware_analysis', 'reasoning'],
    handles: ['detonate', 'scan', 'triage'],
    priority: 9,
    slots: 4,
  },
  hunter_2: { ...base, capabilities: ['filesystem'], handles: ['detonate', 'scan'], priority: 9, slots: 4 },
  sensor_1: { ...base, capabilities: ['filesystem'], handles: ['scan'], priority: 3, slots: 4 },
  sensor_2: { ...base, capabilities: ['filesystem'], handles: ['scan'], priority: 3, slots: 4 },
  analyst_1: { ...base, capabilities: ['reasoning'], handles: ['report', 'triage'], priority: 5, slots: 2 },
  responder_1: {
    ...base,
    capabilities: ['firewall'],
    handles: ['block_address', 'isolate_host'],
    priority: 6,
    slots: 2,
  },
  responder_2: {
    ...base,
    capabilities: ['firewall'],
    handles: ['block_address', 'isolate_host'],
    priority: 6,
    slots: 2,
  },
  archive_1: { ...base, capabilities: ['storage'], handles: ['archive'], priority: 1, slots: 2 },
  sandbox_1: {
    ...base,
    electable: false,
    capabilities: ['malware_analysis'],
    handles: ['detonate'],
    priority: 0,
    slots: 2,
  },
} satisfies Readonly<Record<string, Profile>>;

/** The parts of an agent's heartbeat that are not in the ledger. */
export interface HeartbeatData {
  readonly health: number;
  /** Milliseconds since its last heartbeat. */
  readonly silentMs: number;
}

export const heartbeats: ReadonlyMap<string, HeartbeatData> = new Map<string, HeartbeatData>([
  ['hunter_2', { health: 0.99, silentMs: 200 }],
  ['sensor_1', { health: 0.97, silentMs: 700 }],
  ['sensor_2', { health: 0.95, silentMs: 3_400 }],
  ['analyst_1', { health: 0.91, silentMs: 400 }],
  ['responder_1', { health: 0.98, silentMs: 900 }],
  ['responder_2', { health: 1, silentMs: 100 }],
  ['archive_1', { health: 1, silentMs: 600 }],
]);

const move = (
  time: string,
  event: string,
  [from, to]: readonly [string, string],
  detail: string | null = null,
) => ({
  at: at(time),
  event,
  from,
  to,
  detail,
  sequence: null,
});

/** The charts of hunter_2, six minutes after it was elected. */
export const leadersCharts: ChartsMessage = {
  charts: [
    {
      kind: 'agent',
      state: 'online.active.busy',
      since: at('03:18:09'),
      moves: [
        move('03:18:09', 'load.changed', ['online.active.idle', 'online.active.busy']),
        move('03:18:07', 'load.changed', ['online.active.busy', 'online.active.idle']),
        move('16 19:40:24', 'join.accepted', ['online.joining.asking', 'online.active.idle']),
      ],
      memory: [],
    },
    {
      kind: 'election',
      state: 'leading',
      since: at('03:12:08.051'),
      moves: [
        move('03:12:08.051', 'claim.won', ['claiming', 'leading']),
        move('03:12:07.413', 'always', ['campaigning.standing', 'claiming'], 'isKnownBest'),
        move('03:12:07.413', 'after candidacyDelay', ['campaigning.delaying', 'campaigning.standing']),
        move('03:12:07.412', 'vacancy', ['follower', 'campaigning.delaying'], 'leader.gone'),
        move('16 19:40:24', 'called', ['dormant', 'follower']),
      ],
      memory: [
        { name: 'cause', values: ['leader.gone'] },
        { name: 'ignored', values: [] },
        { name: 'deferredTo', values: [] },
      ],
    },
    {
      kind: 'coordinator',
      state: 'term.leading',
      since: at('03:12:08.051'),
      moves: [
        move('03:12:08.051', 'append.committed', ['claiming', 'term.leading']),
        move('03:12:07.498', 'caughtUp', ['catchingUp', 'claiming']),
        move('03:12:07.413', 'claim', ['standby', 'catchingUp'], 'leader.gone'),
      ],
      memory: [],
    },
  ],
};
