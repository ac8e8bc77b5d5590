/**
 * `make bench-sealing`: the processor time of batches, workflows and calls, with and without an encryption key. Each of the two fleets
 * has its leader, a standby, a worker and a client in this process, and they take turns. The time of nats-server is left out, which
 * makes the share of sealing look larger than it is. `ROWS` selects the loads by the start of their names.
 */
import { randomBytes } from 'node:crypto';
import {
  connectFleet,
  defineActor,
  defineTask,
  defineWorkflow,
  joinFleet,
  startPrivateServer,
  type Fleet,
} from 'conclave';

const ROUNDS = Number(process.env['ROUNDS'] || 7);
const WARM_ROUNDS = 3;
const AT_ONCE = 100;

const echo = defineTask<number, number>('echo');
const flow = defineWorkflow<number, number>('flow');
const counter = defineActor('counter', {
  state: () => ({ count: 0 }),
  methods: { add: ({ state }, amount: number) => (state.count += amount) },
});
const tasks = [
  echo.handle(({ payload }) => payload),
  flow.handle(async ({ payload }, { step }) => {
    for (let i = 0; i < 5; i += 1) await step(`step-${i}`, () => i);
    return payload;
  }),
  counter.handle(),
];

interface Load {
  readonly count: number;
  readonly run: (fleet: Fleet, count: number) => Promise<unknown>;
}

function inLanes(lanes: number, one: (fleet: Fleet, lane: number) => Promise<unknown>): Load['run'] {
  return (fleet, count) =>
    Promise.all(
      Array.from({ length: lanes }, async (_, lane) => {
        for (let i = 0; i < count / lanes; i += 1) await one(fleet, lane);
      }),
    );
}

const loads: Readonly<Record<string, Load>> = {
  'tasks in batches': {
    count: 10_000,
    run: async (fleet, count) => {
      for (let done = 0; done < count; done += 1_000) {
        const handles = await fleet.submitMany(Array.from({ length: 1_000 }, (_, i) => echo.task(i)));
        await Promise.all(handles.map((handle) => handle.result()));
      }
    },
  },
  'workflows of five steps': {
    count: 500,
    run: inLanes(AT_ONCE, async (fleet, i) => (await fleet.submit(flow, i)).result()),
  },
  'calls, 100 at once': {
    count: 1_000,
    run: inLanes(AT_ONCE, (fleet, i) => fleet.actor(counter, `c${i}`).call('add', 1)),
  },
  'calls, one at a time': {
    count: 100,
    run: inLanes(1, (fleet) => fleet.actor(counter, 'c0').call('add', 1)),
  },
};

const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'] });

async function startFleet(fleet: string, encryptionKeys: string): Promise<Fleet> {
  const options = { servers: server.url, fleet, encryptionKeys, timeoutMs: 120_000 };
  const agent = { ...options, createLedger: true, handleSignals: false, ledgerBytesMax: 256 * 1024 ** 2 };
  await joinFleet({ ...agent, id: 'leader' });
  await joinFleet({ ...agent, id: 'standby' });
  await joinFleet({ ...agent, id: 'worker', electable: false, slots: 200, tasks });
  return connectFleet(options);
}

const plain = await startFleet('plain', 'unsealed');
const sealed = await startFleet('sealed', `conclave_key_${randomBytes(32).toString('base64url')}`);

async function microsOf(fleet: Fleet, { count, run }: Load): Promise<number> {
  const before = process.cpuUsage();
  await run(fleet, count);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / count;
}

const median = (numbers: readonly number[]): number =>
  numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? NaN;

for (const [name, load] of Object.entries(loads).filter(([each]) =>
  each.startsWith(process.env['ROWS'] ?? ''),
)) {
  const times = new Map<Fleet, number[]>([
    [plain, []],
    [sealed, []],
  ]);
  for (let round = -WARM_ROUNDS; round < ROUNDS; round += 1)
    for (const fleet of round % 2 === 0 ? [plain, sealed] : [sealed, plain]) {
      const micros = await microsOf(fleet, load);
      if (round >= 0) times.get(fleet)?.push(micros);
    }
  const [without = NaN, withKey = NaN] = [...times.values()].map(median);
  const percent = (100 * (withKey / without - 1)).toFixed(1);
  console.log(
    `${name}: ${without.toFixed(1)} µs without a key, ${withKey.toFixed(1)} µs with one (${percent} %)`,
  );
}
await server.stop();
process.exit(0);
