/**
 * One fleet in four stages: with a full memory and no archive; after 500,000 real workflows; with the archive of a default stream filled
 * by generated runs; and with ten million runs in a stream of 10 GiB.
 */
import { defaultSettings } from 'conclave';
import { connect } from 'nats';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { Usage } from '../agent-pool.ts';
import type { RunsToGenerate } from '../archive-generator.ts';
import { ask } from '../processes.ts';
import { inLanes, orderOf, runTasks } from './orders.ts';
import {
  figure,
  MIB,
  report,
  reportProfile,
  SCALE,
  scaled,
  secondsOf,
  untilIdle,
  withRestoredSite,
  withSite,
  type AgentSettings,
  type Site,
} from './site.ts';

export const historyRows = ['kept', 'rates', 'fail-over', 'leader', 'deletion', 'backup'] as const;

const WORKFLOWS = scaled(500_000);
const IN_MEMORY = scaled(defaultSettings.endedRunsMax);
const ALL_RUNS = scaled(10_000_000);
const LARGE_STREAM_BYTES = scaled(10 * 1_024 * MIB);
const ROUNDS = SCALE < 1 ? 2 : 5;
const ROUND_RUNS = scaled(10_000);
const ORDERS_A_DAY = 10 * 86_400;
/** So many orders have the tag that is deleted. They are spread over the blocks of the real runs that come last. */
const TAGGED = scaled(1_000);
const TAG = 'customer:42';
/** A small `endedRunsMax` would limit the archive too, so a smaller memory comes from `tasksMax`, of which runs take half. */
const settings: AgentSettings =
  SCALE < 1
    ? {
        tasksMax: 2 * IN_MEMORY,
        endedTasksMax: scaled(defaultSettings.endedTasksMax),
        endedRunsMax: 2 * ALL_RUNS,
        valueStreamBytesMax: scaled(defaultSettings.valueStreamBytesMax),
      }
    : {};

/** Several values for each measure. */
type Samples = Map<string, number[]>;

class Shop {
  readonly site: Site;
  /** The number of the next new order. */
  next = 0;

  constructor(site: Site) {
    this.site = site;
  }

  /** Runs new orders, and returns how many a second. */
  async order(count: number, tagEvery = Infinity): Promise<number> {
    const first = (this.next += count) - count;
    const taskOf = (i: number) => ({
      ...orderOf(first + i),
      ...((i + 1) % tagEvery === 0 && { tags: [TAG] }),
    });
    return count / (await secondsOf(() => runTasks(this.site.fleet, count, taskOf)));
  }

  /** A new name is accepted only by a leader that has the whole directory. */
  submitNew(): Promise<unknown> {
    return this.site.fleet.submit(orderOf((this.next += 1) - 1));
  }

  /** Replaces the agents by the generator, and returns the number of kept runs. */
  async generate(keptRuns: number): Promise<number> {
    const { site } = this;
    await site.stop();
    const patient = {
      ledgerKeptMs: 0,
      appendTimeoutMs: 60_000,
      appendResignReplicatedMs: 120_000,
      leaderSilenceMs: 60_000,
      deadAfterIntervals: 60,
    };
    const generator = await site.startProgram('archive-generator', patient);
    this.next = await ask<number>(generator, { firstNumber: this.next, keptRuns } satisfies RunsToGenerate);
    const { archivedRuns = 0, byType } = await site.fleet.tasks({ limit: 1 });
    await site.stop();
    return archivedRuns + (byType['order'] ?? 0);
  }
}

export function measureHistory(asked: ReadonlySet<string>): Promise<void> {
  return withSite(async (site) => {
    const shop = new Shop(site);
    const unarchived = { ...settings, endedRunsMax: IN_MEMORY };
    await site.start(unarchived);
    await shop.order(IN_MEMORY);
    const empty = await sample(shop, unarchived, asked);
    await site.stop();
    await site.start(settings);
    const more = WORKFLOWS - IN_MEMORY;
    report(`${figure(more)} more workflows, while archiving`, `${figure(await shop.order(more))} a second`);
    const generated = await fill(shop);
    const full = await sample(shop, settings, asked);
    compare(empty, full);
    if (asked.has('rates')) await measureRepeats(site, generated);
    if (asked.has('leader')) await measureStart(shop);
    if (asked.has('deletion')) await measureDeletion(shop);
    if (asked.has('backup')) await measureBackup(site, generated);
  });
}

/** The numbers of orders that are archived. */
interface Range {
  readonly from: number;
  readonly to: number;
}

async function fill(shop: Shop): Promise<Range> {
  const { site } = shop;
  const wanted = ALL_RUNS + IN_MEMORY;
  const byDefault = await shop.generate(wanted);
  const orMore = byDefault >= wanted ? ' or more, since none was evicted' : '';
  const days = byDefault / ORDERS_A_DAY;
  report('runs kept by default', `${figure(byDefault)}${orMore}`, {
    text: 'at least 4,000,000',
    isMet: byDefault >= 4e6,
  });
  report('that is, at ten orders a second', `${figure(days)} days${orMore}`, {
    text: 'at least 4.5',
    isMet: days >= 4.5,
  });
  const from = shop.next - Math.floor(byDefault / 2);
  const connection = await connect({ servers: site.servers });
  const { streams } = await connection.jetstreamManager();
  await streams.update('CONCLAVE-VALUES_default', { max_bytes: LARGE_STREAM_BYTES });
  await connection.close();
  const kept = await shop.generate(wanted);
  await site.startElectable(settings);
  report(
    `runs kept in a stream of ${figure(LARGE_STREAM_BYTES / MIB)} MiB`,
    `${figure(kept)}, in ${figure((await site.archiveBytes()) / MIB)} MiB`,
    { text: 'at least 10,000,000', isMet: kept >= 1e7 },
  );
  return { from, to: shop.next };
}

/** Starts new processes, so that both stages are measured alike. */
async function sample(shop: Shop, given: AgentSettings, asked: ReadonlySet<string>): Promise<Samples> {
  const { site } = shop;
  await site.stop();
  let leader = await site.start(given);
  await shop.order(ROUND_RUNS);
  await untilIdle(leader);
  const samples: Samples = new Map();
  const note = (measure: string, value: number): unknown =>
    samples.set(measure, [...(samples.get(measure) ?? []), value]);
  const tasks = 5 * ROUND_RUNS;
  const runPlain = () => runTasks(site.fleet, tasks, () => ({ type: 'plain' }));
  if (asked.has('rates')) {
    for (let round = 0; round < ROUNDS; round += 1) {
      note('five-step workflows a second', await shop.order(ROUND_RUNS));
      note('plain tasks a second', tasks / (await secondsOf(runPlain)));
    }
    const who = `a leader with ${figure(await site.archivedRuns())} archived runs`;
    await reportProfile(`${who}, under workflows`, leader, () => shop.order(ROUND_RUNS));
    await reportProfile(`${who}, under plain tasks`, leader, runPlain);
  }
  for (let round = 0; asked.has('fail-over') && round < ROUNDS; round += 1) {
    const standby = await site.startElectable(given);
    const { id } = await ask<Usage>(standby, 'usage');
    while (!(await site.fleet.agents()).some((each) => each.id === id && each.isStandby)) await delay(250);
    await untilIdle(standby);
    const killed = once(leader, 'exit');
    leader.kill('SIGKILL');
    note(
      'ms from killing the leader until a new name is accepted',
      1_000 * (await secondsOf(() => killed.then(() => shop.submitNew()))),
    );
    leader = standby;
  }
  return samples;
}

function compare(empty: Samples, full: Samples): void {
  const rangeOf = (values: readonly number[]): string =>
    `${figure(Math.min(...values))} to ${figure(Math.max(...values))}`;
  for (const [measure, values] of full) {
    const others = empty.get(measure) ?? [];
    const isMet = Math.min(...values) <= Math.max(...others) && Math.min(...others) <= Math.max(...values);
    report(measure, `${rangeOf(values)}; without an archive ${rangeOf(others)}`, {
      text: 'the ranges overlap',
      isMet,
    });
  }
}

/** Repeats orders from all over the archive. Throws if one of them makes a new task. */
async function repeatOrders({ fleet }: Site, { from, to }: Range, count: number): Promise<void> {
  const { id: newest } = await fleet.submit({ type: 'plain' });
  await inLanes(count, 50, async (i) => {
    const order = orderOf(from + Math.floor(((to - from) * i) / count));
    const task = await fleet.submit(order);
    if (task.id > newest || (await task.result()) !== 'shipped')
      throw new Error(`${order.name} was not found`);
  });
}

async function measureRepeats(site: Site, generated: Range): Promise<void> {
  const seconds = await secondsOf(() => repeatOrders(site, generated, ROUND_RUNS));
  report('repeats of archived orders', `${figure(ROUND_RUNS / seconds)} a second`);
}

async function measureStart(shop: Shop): Promise<void> {
  const { site } = shop;
  await site.stop();
  const leader = await site.startElectable(settings);
  await shop.submitNew();
  const { cpuMs } = await ask<Usage>(leader, 'usage');
  const what = `a leader with ${figure(await site.archivedRuns())} archived runs`;
  report(`${what}: CPU time until it is ready`, `${figure(cpuMs / 1_000)} s`, {
    text: 'at most 20',
    isMet: cpuMs <= 20_000,
  });
  await site.startProgram('archive-worker');
  await shop.order(ROUNDS * ROUND_RUNS);
  const { peakBytes, heapBytes, bufferBytes } = await ask<Usage>(leader, 'heap');
  report(
    `${what}: memory under load`,
    `peak ${figure(peakBytes / MIB)} MiB; live heap ${figure(heapBytes / MIB)}, buffers ${figure(bufferBytes / MIB)}`,
    { text: 'under 1,024', isMet: peakBytes < 1_024 * MIB },
  );
}

async function measureDeletion(shop: Shop): Promise<void> {
  const { fleet } = shop.site;
  // Half as many again as memory holds, so that a third of the tagged orders is archived.
  const tagEvery = Math.floor((1.5 * IN_MEMORY) / TAGGED);
  const usual = await shop.order(TAGGED * tagEvery, tagEvery);
  const { total } = await fleet.tasks({ tag: TAG, limit: 1 });
  const deleted = new AbortController();
  const first = shop.next;
  const [seconds, loadSeconds] = await Promise.all([
    secondsOf(async () => {
      const { count } = await fleet.deleteMany({ tag: TAG }).finally(() => deleted.abort());
      if (count !== TAGGED) throw new Error(`${count} of ${TAGGED} orders were deleted`);
    }),
    secondsOf(async () => {
      while (!deleted.signal.aborted) await shop.order(Math.min(ROUND_RUNS, 2_000));
    }),
  ]);
  report(
    `deleting ${figure(TAGGED)} runs by a tag, ${figure(TAGGED - (total ?? NaN))} of them archived`,
    `${figure(seconds)} s, beside ${figure((shop.next - first) / loadSeconds)} workflows a second; before it ${figure(usual)}`,
  );
}

async function measureBackup(site: Site, generated: Range): Promise<void> {
  await withRestoredSite(site, async (restored) => {
    await restored.start(settings);
    await repeatOrders(restored, generated, 101);
    report('archived runs after the restore', figure(await restored.archivedRuns()));
  });
}
