/** A simulated fleet whose leader runs no source, a stream, and actors that list what they get. `valueFleet` checks its invariants. */
import { defineActor, defineSource } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { decodeTrusted } from '../../../src/wire/encoding/codec.ts';
import { valueFleet } from '../../simulation/support/value-fleet.ts';

export const device = defineActor('device', {
  state: () => ({ got: [] }),
  methods: { add: ({ state }, value) => void state.got.push(value) },
});

export const toDevice = ({ subject, json }) => [
  { to: { type: device, name: subject }, message: { type: 'add', argument: json() } },
];
export const readings = (options = {}) =>
  defineSource('readings', { stream: 'DEVICES', route: toDevice, ...options });
export const range = (from, to) => Array.from({ length: to - from + 1 }, (_, i) => from + i);

export async function sourceSite({ settings = {}, tasks = [] } = {}) {
  const site = await valueFleet({
    machines: [device.handle(), ...tasks],
    settings: { formatDelayMs: 1, ...settings },
  });
  const warnings = [];
  const log = { ...silentLog, warn: (_, text) => warnings.push(text), child: () => log };
  let reading;
  site.world
    .host('observer')
    .ports('default')
    .bus.subscribe('conclave.default.agent.heartbeat.*', ({ data }) => {
      const heartbeat =
        data[0] === '{'.charCodeAt(0) ? JSON.parse(Buffer.from(data).toString()) : decodeTrusted(data);
      reading = heartbeat.sources?.[0] ?? reading;
    });
  const source = () => site.state.sources.get('readings');
  const until = async (holds) => {
    for (let waited = 0; !(await holds()); waited += 1) {
      if (waited === 400)
        throw new Error(`never true: ${String(holds)}; ${JSON.stringify([source(), reading, warnings])}`);
      await site.pass(250);
    }
  };
  return {
    ...site,
    warnings,
    source,
    until,
    /** As of the latest heartbeat. */
    reading: () => reading,
    task: () => site.state.tasks.get(source().task),
    ofType: (type) => [...site.state.tasks.values()].filter(({ spec }) => spec.type === type),
    reader: (options = {}, { id = 'reader', ...more } = {}) =>
      site.join(id, { electable: false, log, tasks: [readings(options).handle()], ...more }),
    publish: (values, subject = 'dev.a') =>
      values.map((each) => site.stream('DEVICES').publish(subject, each)),
    reaches: (position) => until(() => source()?.position === position),
    got: async (name = 'dev.a') => {
      await site.pass(1_000);
      return (await site.fleet.actor(device, name).state()).got;
    },
  };
}
