/**
 * Asks the console's questions of 200,000 real workflows (`RUNS=n` changes that), warm and cold and of two versions. Each question goes to
 * an HTTP server and to the leader: once, which may build an index, and then several times more. It fails if one of those later
 * answers takes a second of CPU, or if any turn of the leader's event loop takes a quarter of one.
 */
import {
  connectFleet,
  defineWorkflow,
  DoNotRetry,
  joinFleet,
  startPrivateServer,
  type Fleet,
  type TaskFilter,
} from 'conclave';
import { setTimeout as delay } from 'node:timers/promises';
import { snakeCase } from '../src/lib/snake-case.ts';
import { startWatchedHttp } from './http-process.ts';
import { ask, endProcess } from './processes.ts';
import {
  FLEET,
  settings,
  startWatchedLeader,
  timeoutMs,
  untilQuiet,
  type LeaderUsage as Usage,
} from './watched-leader.ts';

const RUNS = Number(process.env['RUNS'] ?? 200_000);
const BATCH = 500;
const REPEATS = 3;
const ANSWER_CPU_MS_MAX = 1_000;
const TURN_CPU_MS_MAX = 250;

interface Question {
  readonly name: string;
  readonly path: string;
  readonly ofLeader?: (fleet: Fleet) => Promise<unknown>;
}

function listing(name: string, filter: TaskFilter): Question {
  const query = new URLSearchParams(
    Object.entries(filter).map(([key, value]): [string, string] => [snakeCase(key), String(value)]),
  );
  const ofLeader = async (fleet: Fleet): Promise<void> => {
    if ((await fleet.tasks(filter)).tasks.length === 0) throw new Error(`${name}: no task was found`);
  };
  return { name, path: `tasks?${query.toString()}`, ofLeader };
}

const questions: readonly Question[] = [
  { name: 'overview', path: 'overview' },
  { name: 'steps and versions', path: 'types/order', ofLeader: (fleet) => fleet.type('order') },
  {
    name: 'steps of a version',
    path: 'types/order?on_version=1',
    ofLeader: (fleet) => fleet.type('order', { onVersion: 1 }),
  },
  listing('longest at a step', { type: 'order', step: 'payment', sort: 'entered' }),
  listing('longest at a rare step', { step: `returns-${RUNS - 3}`, sort: 'entered' }),
  listing('longest on the new version', { type: 'order', onVersion: 2, sort: 'entered' }),
  listing('on the old version', { type: 'order', status: 'open', onVersion: 1 }),
  listing('of a customer', { tag: 'customer:42' }),
  { name: 'deployments', path: 'history' },
  { name: 'storage', path: 'storage', ofLeader: (fleet) => fleet.storage() },
];

/** Half of the orders wait for their payment, a quarter sleep, and the others end. Version 2 fails one order in a hundred. */
async function placeOrders(servers: string, fleet: Fleet, version: number): Promise<void> {
  const order = defineWorkflow<{ number: number }>('order', { version }).handle(
    async ({ payload: { number } }, { step, receive, sleep }) => {
      await step('reserve', () => {
        if (version === 2 && number % 100 === 3) throw new DoNotRetry('out of stock');
        return number;
      });
      if (number % 2 === 0) await receive('payment');
      if (number % 4 === 1) await sleep(`returns-${number}`, 86_400_000);
    },
  );
  const agent = await joinFleet({
    servers,
    fleet: FLEET,
    settings,
    id: `shop_v${version}`,
    electable: false,
    slots: BATCH,
    tasks: [order],
  });
  const drainTo = async (count: number): Promise<void> => {
    for (;;) {
      const { pending, assigned, running } = (await fleet.status()).tasks.byStatus;
      if (pending + assigned + running <= count) return;
      await delay(50);
    }
  };
  for (let first = ((version - 1) * RUNS) / 2; first < (version * RUNS) / 2; first += BATCH) {
    const numbers = Array.from({ length: BATCH }, (_, i) => first + i);
    await fleet.submitMany(
      numbers.map((number) => ({
        type: 'order',
        name: `order-${number}`,
        tags: [`customer:${number % 5_000}`, `invoice:${number}`],
        payload: { number, address: 'x'.repeat(100 + (number % 50)) },
      })),
    );
    await drainTo(BATCH);
  }
  await drainTo(0);
  await agent.leave();
}

async function report(
  title: string,
  usage: () => Promise<Usage>,
  answer: () => Promise<unknown>,
): Promise<void> {
  const rounds = [];
  for (let round = 0; round <= REPEATS; round += 1) {
    await usage();
    const start = performance.now();
    await answer();
    rounds.push({ wallMs: performance.now() - start, ...(await usage()) });
  }
  const [first, ...later] = rounds;
  const cpuMs = Math.max(...later.map((each) => each.cpuMs));
  const wallMs = Math.max(...later.map((each) => each.wallMs));
  const turnMs = Math.max(...rounds.map((each) => each.turnMsMax ?? 0));
  const isMissed = cpuMs >= ANSWER_CPU_MS_MAX || turnMs >= TURN_CPU_MS_MAX;
  if (isMissed) process.exitCode = 1;
  const turn = turnMs === 0 ? '' : `; longest turn ${Math.round(turnMs)} ms of CPU`;
  const figures = `first ${Math.round(first?.cpuMs ?? NaN)} ms of CPU (${Math.round(first?.wallMs ?? NaN)} by the clock), then at most ${Math.round(cpuMs)} (${Math.round(wallMs)} ms by the clock)`;
  console.log(`${title}: ${figures}${turn}${isMissed ? '; MISSED' : ''}`);
}

async function textAt(url: string): Promise<string> {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
  return response.text();
}

async function measure(servers: string): Promise<void> {
  const leader = await startWatchedLeader(servers);
  const leaderUsage = (): Promise<Usage> => ask(leader, 'usage');
  const fleet = await connectFleet({ servers, fleet: FLEET, timeoutMs });
  for (const version of [1, 2]) await placeOrders(servers, fleet, version);
  const http = await startWatchedHttp({ servers, fleet: FLEET });
  const httpUsage = (): Promise<Usage> => http.usage();
  // The first request for the history starts reading the whole ledger.
  await textAt(`${http.url}/coordination/history`);
  await untilQuiet(httpUsage);
  await untilQuiet(leaderUsage);
  const compressed = /^conclave_cold_tasks (\d+)/m.exec(await textAt(`${http.url}/metrics`))?.[1];
  console.log(`${(await fleet.status()).tasks.total} runs, of which ${compressed} are cold or compressed`);
  for (const { name, path, ofLeader } of questions) {
    await report(`${name}, HTTP`, httpUsage, () => textAt(`${http.url}/coordination/${path}`));
    if (ofLeader !== undefined) await report(`${name}, leader`, leaderUsage, () => ofLeader(fleet));
  }
  await http.end();
  await fleet.close();
  await endProcess(leader);
}

if (!(RUNS > 0 && RUNS % (2 * BATCH) === 0)) throw new Error(`RUNS must be a multiple of ${2 * BATCH}`);
const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'], syncAlways: false });
await measure(server.url).finally(() => server.stop());
