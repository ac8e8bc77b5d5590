/**
 * Finds and messages 500,000 real indexed actors; `SCALE` multiplies that. It fails if a page with its total takes the leader more than 50 ms,
 * if a request makes a turn of its event loop take 100 ms, or if `sendMany` is slower than a client's own sends.
 */
import { connectFleet, defineActor, joinFleet, startPrivateServer, type Fleet } from 'conclave';
import { setTimeout as delay } from 'node:timers/promises';
import { ask, endProcess } from './processes.ts';
import { machineText } from './report/machine.ts';
import {
  FLEET,
  settings,
  startWatchedLeader,
  timeoutMs,
  untilQuiet,
  type LeaderUsage,
} from './watched-leader.ts';

const SCALE = Number(process.env['SCALE'] || 1);
const ACTORS = Math.ceil(SCALE * 500_000);
/** A fifth of the actors has each model. */
const MODELS = 5;
const [PAGE_MS_MAX, TURN_MS_MAX] = [50, 100];
const UNDER_WAY = 500;
const ROUNDS = 15;

const charger = defineActor('charger', {
  state: () => ({ site: '', model: '', firmware: 0, pings: 0 }),
  methods: {
    install: ({ state }, number: number) => {
      Object.assign(state, {
        site: `site-${number % 1_000}`,
        model: `m${number % MODELS}`,
        firmware: number % 97,
      });
    },
    ping: ({ state }) => void (state.pings += 1),
  },
  index: { site: ({ site }) => site, model: ({ model }) => model, firmware: ({ firmware }) => firmware },
});
const [type, ping] = [charger, { type: 'ping' }];

/** Each round has another filter, since the leader keeps the results of the latest ones. */
const pages: Record<string, (round: number) => Parameters<Fleet['tasks']>[0]> = {
  'a page by one value': (round) => ({ type: 'charger', where: { site: `site-${round}` } }),
  'a page by a value and a range': (round) => ({
    type: 'charger',
    where: { model: 'm1', firmware: { lt: 2 + round } },
  }),
  'a page of nearly all': (round) => ({ type: 'charger', where: { firmware: { gt: round } } }),
  'a page by 500 values': (round) => ({
    type: 'charger',
    where: { site: { in: Array.from({ length: 500 }, (_, i) => `site-${i + round}`) } },
  }),
};

function report(measure: string, figures: string, isMissed: boolean): void {
  if (isMissed) process.exitCode = 1;
  console.log(`${measure}: ${figures}${isMissed ? '; MISSED' : ''}`);
}

async function forEach(numbers: Iterator<number>, act: (number: number) => Promise<unknown>): Promise<void> {
  const work = async (): Promise<void> => {
    for (let next = numbers.next(); next.done !== true; next = numbers.next()) await act(next.value);
  };
  await Promise.all(Array.from({ length: UNDER_WAY }, work));
}

async function measure(servers: string): Promise<void> {
  const leader = await startWatchedLeader(servers);
  const usage = (): Promise<LeaderUsage> => ask(leader, 'usage');
  const common = { servers, fleet: FLEET, timeoutMs };
  const tasks = [charger.handle()];
  const agent = await joinFleet({
    ...common,
    settings,
    id: 'worker',
    electable: false,
    slots: UNDER_WAY,
    tasks,
  });
  const fleet = await connectFleet(common);
  const numbers = (): IteratorObject<number> => Array.from({ length: ACTORS }).keys();
  const actor = (number: number) => fleet.actor(charger, `c${number}`);
  await forEach(numbers(), (number) => actor(number).call('install', number));
  // The first list builds the indexes, in slices.
  await fleet.tasks({ limit: 1 });

  const question = async (
    name: string,
    answer: (round: number) => Promise<unknown>,
    msMax = Infinity,
  ): Promise<void> => {
    await untilQuiet(usage);
    const rounds: LeaderUsage[] = [];
    for (let round = 0; round < ROUNDS; round += 1) {
      await usage();
      await answer(round);
      rounds.push(await usage());
    }
    const cpuMs = rounds.map((each) => each.cpuMs).sort((a, b) => a - b)[ROUNDS >> 1] ?? NaN;
    const turnMs = Math.max(...rounds.map((each) => each.turnMsMax ?? 0));
    const figures = `median ${cpuMs.toFixed(1)} ms of the leader's CPU; longest turn ${turnMs.toFixed(0)} ms`;
    report(name, figures, cpuMs > msMax || turnMs >= TURN_MS_MAX);
  };
  for (const [name, filterOf] of Object.entries(pages)) {
    const page = async (round: number): Promise<void> => {
      if (!(Number((await fleet.tasks(filterOf(round))).total) > 0)) throw new Error(`${name}: no total`);
    };
    await question(name, page, PAGE_MS_MAX);
  }
  const most = (round: number) => ({ type, where: { firmware: { gte: round } } });
  await question('a count by a field', (round) => fleet.countTasks(most(round), { by: 'site' }));
  await question('a dry run of sendMany', (round) => fleet.sendMany(most(round), ping, { dryRun: true }));

  /** Until every message has been handled. */
  const timed = async (send: () => Promise<unknown>): Promise<LeaderUsage & { readonly ms: number }> => {
    await untilQuiet(usage);
    const startedAt = performance.now();
    await send();
    for (;;) {
      const { pending, assigned, running } = (await fleet.status()).tasks.byStatus;
      if (pending + assigned + running === 0)
        return { ms: performance.now() - startedAt, ...(await usage()) };
      await delay(20);
    }
  };
  const own = await timed(() =>
    forEach(
      numbers().filter((number) => number % MODELS === 0),
      (number) => actor(number).send('ping'),
    ),
  );
  const bulk = await timed(() => fleet.sendMany({ type, where: { model: 'm1' } }, ping));
  const text = ({ ms, cpuMs, turnMsMax = 0 }: typeof own): string =>
    `${(ms / 1_000).toFixed(1)} s, ${(cpuMs / 1_000).toFixed(1)} s of the leader's CPU, longest turn ${turnMsMax.toFixed(0)} ms`;
  report(`a client's own sends to ${Math.ceil(ACTORS / MODELS)}`, text(own), false);
  report('sendMany to as many', text(bulk), bulk.ms > own.ms);
  await fleet.close();
  await agent.leave();
  await endProcess(leader);
}

if (!(SCALE >= 0.01 && SCALE <= 2)) throw new Error('SCALE must be from 0.01 to 2');
console.log(`${machineText()}; ${ACTORS} actors`);
const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'], syncAlways: false });
await measure(server.url).finally(() => server.stop());
