/**
 * A fleet of idle machines or waiting conversations, with default settings apart from the size of its value stream: the memory of each
 * process, their longest stall, a fail-over, and what a message to a cold task costs beside one to a warm task.
 */
import { connectFleet, defaultSettings, startPrivateServer, type Fleet } from 'conclave';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { startAgent, type Usage } from './agent-pool.ts';
import { durableTypesOf } from './contestants/durable-types.ts';
import { startWatchedHttp } from './http-process.ts';
import { ask, endProcess } from './processes.ts';

interface Kind {
  readonly count: number;
  /** Tasks that are started together. */
  readonly wave: number;
  readonly start: (fleet: Fleet, name: string) => Promise<unknown>;
  /** Sends a message, and resolves when the task has stored its effect. */
  readonly poke: (fleet: Fleet, name: string) => Promise<unknown>;
}

const MIB = 2 ** 20;
const EVENTS = 12;
const ANSWERS = 5;
const ANSWER_BYTES = 20_000;
const SAMPLES = 101;
const { reminder, conversation } = durableTypesOf();
const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));

export const idleKinds: Readonly<Record<string, Kind>> = {
  machines: {
    count: 1_000_000,
    wave: 80,
    start: (fleet, name) => {
      const instance = fleet.named(reminder, name);
      return Promise.all(times(EVENTS, () => instance.send({ type: 'snooze' }, { orStart: {} })));
    },
    poke: (fleet, name) => fleet.named(reminder, name).request({ type: 'snooze' }),
  },
  conversations: {
    count: 100_000,
    wave: 50,
    start: (fleet, name) => {
      const task = fleet.named(conversation, name);
      return Promise.all(
        times(ANSWERS, () => task.send({ type: 'ask', bytes: ANSWER_BYTES }, { orStart: {} })),
      );
    },
    poke: async (fleet, name) => {
      const { id } = await fleet.named(conversation, name).send({ type: 'ask' });
      while ((await fleet.explain(id)).status !== 'suspended');
    },
  },
};

export const idleColumns = [
  'row',
  'tasks',
  'filled in s',
  'live heap',
  'peak: leader',
  'standby',
  'worker',
  'HTTP server',
  'longest stall in ms: while filling',
  'afterwards',
  'fail-over in ms',
  'message in ms: cold',
  'warm',
];

async function fill(fleet: Fleet, { start, wave }: Kind, count: number): Promise<void> {
  const untilWaiting = async (least: number): Promise<void> => {
    while ((await fleet.status()).tasks.byStatus.suspended < least) await delay(10);
  };
  for (let from = (await fleet.status()).tasks.total; from < count; from += wave) {
    await Promise.all(times(Math.min(wave, count - from), (i) => start(fleet, `idle-${from + i}`)));
    await untilWaiting(from - 2 * wave);
  }
  await untilWaiting(count);
}

/** Until the older half is cold, unless the fleet is so small that it stays in memory. */
async function untilCold(url: string, count: number): Promise<void> {
  const until = performance.now() + 2 * defaultSettings.coldAfterMs;
  while (performance.now() < until) {
    const metrics = await (await fetch(`${url}/metrics`)).text();
    if (Number(/^conclave_cold_tasks\S* (\d+)$/m.exec(metrics)?.[1]) >= count / 2) return;
    await delay(1_000);
  }
}

async function timed(run: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await run();
  return performance.now() - began;
}

/** The medians for the first and the second message to tasks of the older half, which lie in different messages of the stream. */
async function pokeTimes(fleet: Fleet, { poke }: Kind, count: number): Promise<string[]> {
  const [cold, warm] = [[] as number[], [] as number[]];
  for (const name of new Set(times(SAMPLES, (i) => `idle-${Math.floor((i * count) / SAMPLES / 2)}`))) {
    cold.push(await timed(() => poke(fleet, name)));
    warm.push(await timed(() => poke(fleet, name)));
  }
  return [cold, warm].map((all) => (all.sort((a, b) => a - b)[all.length >> 1] ?? NaN).toFixed(1));
}

export interface IdleOptions {
  /** Multiplies the number of tasks. */
  readonly scale: number;
  /** Keeps the fleets below this folder, so that a later run only adds the tasks that are missing. */
  readonly store: string | undefined;
}

/** Returns a row of `idleColumns`. The standby and the HTTP server start from a snapshot of the full fleet. */
export async function measureIdle(
  name: string,
  kind: Kind,
  { scale, store }: IdleOptions,
): Promise<unknown[]> {
  const count = Math.ceil(kind.count * scale);
  const server = await startPrivateServer({
    binary: process.env['CONCLAVE_NATS_SERVER'],
    syncAlways: false,
    storeDir: store === undefined ? undefined : join(store, name),
  });
  const servers = server.url;
  const options = { servers, isDurable: true, settings: { valueStreamBytesMax: 32 * 2 ** 30 } };
  // The leader is the bottleneck, so it leaves most of the work to the other agent.
  const leader = await startAgent({ ...options, id: 'leader', priority: 9, slots: 4 });
  const worker = await startAgent({ ...options, id: 'worker', electable: false });
  const fleet = await connectFleet({ servers, timeoutMs: 300_000 });
  const fillMs = await timed(() => fill(fleet, kind, count));
  const filling = await Promise.all([leader, worker].map((agent) => ask<Usage>(agent, 'usage')));
  const standby = await startAgent({ ...options, id: 'standby' });
  while ((await fleet.agents()).every(({ id, isStandby }) => id !== 'standby' || !isStandby))
    await delay(250);
  const http = await startWatchedHttp({ servers, fleet: 'default' });
  await untilCold(http.url, count);
  const pokes = await pokeTimes(fleet, kind, count);
  // The collection that measures the heap is a stall of its own.
  const first = await ask<Usage>(leader, 'usage');
  const { heapBytes } = await ask<Usage>(leader, 'heap');
  const killed = once(leader, 'exit');
  leader.kill('SIGKILL');
  const failOverMs = await timed(() => killed.then(() => fleet.pause('type:other')));
  await delay(5_000);
  await fleet.tasks({ limit: 1 });
  const others = await Promise.all([standby, worker].map((agent) => ask<Usage>(agent, 'usage')));
  const usages = [first, ...others, await http.usage()];
  await fleet.close();
  await http.end();
  for (const agent of [standby, worker]) await endProcess(agent);
  await server.stop();
  const figures = [
    fillMs / 1_000,
    heapBytes / MIB,
    ...usages.map(({ peakBytes }) => peakBytes / MIB),
    ...[filling, usages].map((all) => Math.max(...all.map(({ stallMsMax }) => stallMsMax))),
    failOverMs,
  ];
  return [name, count, ...figures.map(Math.round), ...pokes];
}
