/**
 * Measures Conclave, its rivals and the bare limit in turns on this machine, and starts everything that it needs on 127.0.0.1.
 * Writes `results.json` and `results.svg` into bench/, and the tables into the README and the docs.
 *
 * `--short` checks that every measure runs, and writes meaningless figures to `dist/bench-short`. `--rows`,
 * `--with` and `--rounds` select a part (see `selection.ts`), whose results go to `dist/bench-partial`.
 */
import { startPrivateServer, type PrivateServer } from 'conclave';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PREVIOUS_RELEASE } from '../test/support/old-release.ts';
import { withCluster } from './cluster.ts';
import { startBareElection } from './contestants/bare-election.ts';
import { startBare } from './contestants/bare.ts';
import { startBullMq } from './contestants/bullmq.ts';
import { startConclave, type ConclaveOptions } from './contestants/conclave.ts';
import { PROCESSES, SLOTS, tasksOf, type Contestant } from './contestants/contestant.ts';
import { startEtcdElection } from './contestants/etcd.ts';
import { startFleetElection } from './contestants/fleet-election.ts';
import { startGraphileWorker } from './contestants/graphile-worker.ts';
import { startJetStreamQueue } from './contestants/jetstream.ts';
import { Missing } from './contestants/programs.ts';
import { previousRelease, isReleaseName } from './contestants/release.ts';
import { isDurableRow, measureDurableRow } from './durable-rows.ts';
import { backlogOf, backlogSettings } from './measures/backlog.ts';
import { failOverOf, frozenLeaderOf } from './measures/fail-over.ts';
import { atLeast, type Finding, type Result } from './measures/finding.ts';
import { groupedThroughputOf, GROUPS, placementCostOf } from './measures/groups.ts';
import { assignmentsOf, idleLeadersOf } from './measures/growth.ts';
import { largePayloadOf } from './measures/large-payload.ts';
import { latencyOf } from './measures/latency.ts';
import { startsOf } from './measures/start.ts';
import { throughputOf, type Sides, type Throughput } from './measures/throughput.ts';
import { machineText } from './report/machine.ts';
import {
  actorTableOf,
  ceilingsOf,
  outputOf,
  pageOf,
  profilesOf,
  summaryOf,
  withSection,
  type Report,
} from './report/page.ts';
import { plotOf } from './report/plot.ts';
import { ceilingRows, nearRows, summaryRows, type Row } from './rows.ts';
import { selectionOf, type ContestantName } from './selection.ts';

const selection = selectionOf(process.argv.slice(2));
const { isShort, isComplete } = selection;
const defaults = isShort
  ? {
      warmMs: 0,
      rounds: 1,
      turnMs: 200,
      tasksInTurn: 5,
      kills: 1,
      freezes: 1,
      turns: 40,
      lateCall: 1_000,
      pages: 50,
      pending: 3_000,
      suspended: 500,
      endedRuns: 0,
      actors: 400,
      agents: [10, 100],
    }
  : {
      warmMs: 15_000,
      rounds: 5,
      turnMs: 2_000,
      tasksInTurn: 300,
      kills: 30,
      freezes: 7,
      turns: 1_000,
      lateCall: 100_000,
      pages: 1_000,
      pending: 1_000_000,
      suspended: 100_000,
      endedRuns: 20_000,
      actors: 50_000,
      agents: [10, 1_000, 10_000],
    };
const scale = { ...defaults, rounds: selection.rounds ?? defaults.rounds };
const BULLMQ = 'BullMQ';
const JETSTREAM = 'JetStream';
const binary = process.env['CONCLAVE_NATS_SERVER'];

const besideAll = [
  { rival: null, target: atLeast(2) },
  { rival: BULLMQ, target: atLeast(5) },
  { rival: JETSTREAM },
];
/** Slow rivals take long to finish the tasks in flight. */
const underWay = isShort ? { underWay: 100 } : {};
const loads: readonly (Throughput & { readonly row: Row })[] = [
  {
    row: 'batches',
    measure: 'batches of 100',
    load: { batch: 100, payloadBytes: 0, ...underWay },
    beside: besideAll,
  },
  {
    row: 'single',
    measure: 'single submits',
    load: { batch: 1, payloadBytes: 0, ...underWay },
    beside: besideAll,
  },
  {
    row: '300b',
    measure: 'batches of 100, 300 bytes each',
    load: { batch: 100, payloadBytes: 300, ...underWay },
    beside: [{ rival: null, target: atLeast(1.5) }],
  },
  {
    row: '10kb',
    measure: 'batches of 20, 10 KB each',
    load: { batch: 20, payloadBytes: 10_000, ...underWay },
    beside: [{ rival: null, target: atLeast(1.5) }],
  },
  {
    row: '10kb-results',
    measure: 'batches of 20, results of 10 KB each',
    load: { batch: 20, payloadBytes: 0, resultBytes: 10_000, ...underWay },
    beside: [{ rival: null, target: atLeast(1.5) }],
  },
  {
    row: '200kb',
    measure: 'batches of 2, 200 KB each',
    // As many bytes in flight as with 10 KB.
    load: { batch: 2, payloadBytes: 200_000, underWay: 40 },
    beside: [{ rival: null, target: atLeast(1.5) }],
  },
];
const replicated: Throughput = {
  measure: 'batches of 100, on three replicas; other queues on one',
  load: { batch: 100, payloadBytes: 0, ...underWay },
  beside: [{ rival: null, target: atLeast(1) }],
};

const startedAt = performance.now();
const seconds = (): number => Math.round((performance.now() - startedAt) / 1_000);
const findings: Finding[] = [];
const byRow = new Map<Row, readonly Finding[]>();
const skipped: string[] = [];
const warm = new Set<Contestant>();

/** Exit normally on a signal, so that the exit handlers stop the child processes. */
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));

function isAsked(...rows: readonly Row[]): boolean {
  return rows.some((row) => selection.rows.has(row));
}

function add(found: readonly Finding[]): void {
  findings.push(...found);
  for (const { result } of found) {
    const { measure, unit, ours, rival, rival_name: name, limit } = result;
    const others = [
      rival === null ? [] : [`${name ?? ''} ${rival}`],
      limit === null ? [] : [`limit ${limit}`],
    ].flat();
    console.log(`${seconds()} s  ${measure}: ${[`${ours} ${unit}`, ...others].join('; ')}`);
  }
}

/** Starts a contestant, unless it is not selected or not available. */
async function ifAsked<Rival>(name: ContestantName, start: () => Promise<Rival>): Promise<Rival | null> {
  if (!selection.contestants.has(name)) return null;
  try {
    return await start();
  } catch (error) {
    if (!(error instanceof Missing)) throw error;
    if (!skipped.includes(error.message)) skipped.push(error.message);
    console.log(`SKIPPED: ${error.message}`);
    return null;
  }
}

async function startRelease(options: ConclaveOptions): Promise<Contestant> {
  return startConclave({ ...options, fleet: 'release', release: await previousRelease() });
}

/** Starts both releases and the limit on one broker, warms up all but the limit, and measures. */
async function withSides(
  options: ConclaveOptions,
  rivals: readonly Contestant[],
  measure: (sides: Sides) => Promise<void>,
): Promise<void> {
  const release = await ifAsked(PREVIOUS_RELEASE, () => startRelease(options));
  const ours = await startConclave(options);
  const limit = await ifAsked('limit', () => startBare(options));
  // Five processes on two cores need this long to warm up the JIT compiler.
  for (const side of [ours, release, ...rivals]) {
    if (side === null || warm.has(side)) continue;
    await tasksOf(side, { batch: 100, payloadBytes: 0 }, scale.warmMs);
    warm.add(side);
  }
  await measure({ ours, rivals, release, limit });
  for (const side of [ours, release, limit]) await side?.close();
}

async function measureTasks(server: PrivateServer, rivals: readonly Contestant[]): Promise<void> {
  await withSides({ servers: server.url, fleet: 'bench', pids: [server.pid] }, rivals, async (sides) => {
    for (const each of loads) if (isAsked(each.row)) add(await throughputOf(sides, scale, each));
    if (isAsked('latency')) add(await latencyOf(sides, BULLMQ, scale));
  });
}

function measureReplicas(rivals: readonly Contestant[]): Promise<void> {
  return withCluster((servers) =>
    withSides({ servers, fleet: 'bench', replicas: 3 }, rivals, async (sides) => {
      add(await throughputOf(sides, scale, replicated));
    }),
  );
}

async function measureFailOver({ url }: PrivateServer): Promise<readonly string[]> {
  const ours = await startFleetElection(url);
  const limit = await startBareElection(url);
  const rival = await ifAsked('etcd', startEtcdElection);
  const release = await ifAsked(PREVIOUS_RELEASE, async () =>
    startFleetElection(url, await previousRelease()),
  );
  add(await failOverOf({ ours, rival, release, limit }, scale));
  for (const each of [ours, limit, rival, release]) await each?.close();
  return rival === null ? [] : [rival.name];
}

async function measureFreezes({ url }: PrivateServer): Promise<void> {
  const ours = await startConclave({ servers: url, fleet: 'frozen' });
  const rival = await ifAsked('etcd', startEtcdElection);
  add(await frozenLeaderOf(ours, rival, scale));
  for (const each of [ours, rival]) await each?.close();
}

async function measureLargePayload({ url }: PrivateServer): Promise<void> {
  const ours = await startConclave({ servers: url, fleet: 'large' });
  add(await largePayloadOf(ours, url, scale));
  await ours.close();
}

async function measureGrowth(server: PrivateServer): Promise<void> {
  const options = { servers: server.url, pids: [server.pid], settings: backlogSettings };
  const few = await startConclave({ ...options, fleet: 'few' });
  if (isAsked('backlog')) {
    const many = await startConclave({ ...options, fleet: 'many' });
    add(await backlogOf({ few, many }, { ...scale, tasks: scale.pending }));
    // Its backlog would keep both cores busy.
    await many.close();
  }
  if (isAsked('start')) add(await startsOf({ servers: server.url, fleet: 'few' }, scale));
  await few.close();
}

async function measureGroups({ url, pid }: PrivateServer): Promise<void> {
  const plain = await startConclave({ servers: url, pids: [pid], fleet: 'plain' });
  const grouped = await startConclave({ servers: url, pids: [pid], fleet: 'grouped', groups: GROUPS });
  add(await groupedThroughputOf({ plain, grouped }, scale));
  for (const each of [plain, grouped]) await each.close();
}

/** Returns the names of the rivals. */
async function measureDurable(row: Row): Promise<readonly string[]> {
  // Built here, because the process that measures has no network.
  const release = await ifAsked(PREVIOUS_RELEASE, previousRelease);
  const results = await measureDurableRow({
    ...scale,
    row,
    contestants: [...selection.contestants],
    release,
  });
  for (const reason of results.skipped) console.log(`SKIPPED: ${reason}`);
  skipped.push(...results.skipped.filter((reason) => !skipped.includes(reason)));
  add(results.findings);
  byRow.set(row, results.findings);
  return results.rivals;
}

function writeResults(file: string, found: readonly Finding[], kept: readonly Result[] = []): void {
  writeFileSync(file, `${JSON.stringify([...kept, ...found.map(({ result }) => result)], null, 2)}\n`);
}

/** Replaces the table that these rows have to themselves, and their part of the published results. */
function publish(
  rows: readonly Row[],
  page: string,
  section: 'actors' | 'source' | 'near' | 'ceilings',
  tableOf: (report: Report) => string,
): void {
  const found = rows.flatMap((row) => byRow.get(row) ?? []);
  const file = 'bench/results.json';
  const before = JSON.parse(readFileSync(file, 'utf8')) as readonly Result[];
  const others = before.filter(({ measure }) => !found.some(({ result }) => result.measure === measure));
  writeResults(file, found, others);
  const table = tableOf({ ...report, findings: found });
  writeFileSync(page, withSection(readFileSync(page, 'utf8'), section, table));
}

const machine = machineText();
console.log(machine);
const server = await startPrivateServer({ binary });
const hasTasks = isAsked(...loads.map(({ row }) => row), 'latency');
const started =
  hasTasks || isAsked('replicas')
    ? [
        await ifAsked('bullmq', startBullMq),
        await ifAsked('graphile-worker', startGraphileWorker),
        await ifAsked('jetstream', () => startJetStreamQueue(binary)),
      ]
    : [];
const rivals = started.filter((rival) => rival !== null);
if (hasTasks) await measureTasks(server, rivals);
if (isAsked('replicas')) await measureReplicas(rivals);
for (const rival of rivals) await rival.close();
const elections = isAsked('fail-over') ? await measureFailOver(server) : [];
if (isAsked('20mb')) await measureLargePayload(server);
if (isAsked('frozen')) await measureFreezes(server);
if (isAsked('backlog', 'start')) await measureGrowth(server);
if (isAsked('assignment')) add(await assignmentsOf(scale.agents, scale));
if (isAsked('groups')) await measureGroups(server);
if (isAsked('placement')) add(await placementCostOf(isShort ? 1_000 : 100_000, scale));
if (isAsked('idle')) add(await idleLeadersOf(server.url, scale.agents, scale));
await server.stop();
const engines: string[] = [];
for (const row of selection.rows) if (isDurableRow(row)) engines.push(...(await measureDurable(row)));

const others = [...warm]
  .map(({ name }) => name)
  .filter((name) => name !== 'Conclave' && !isReleaseName(name));
const settings = [
  `${PROCESSES} processes that do ${SLOTS} jobs at once each; at least ${scale.warmMs / 1_000} s of work for each contestant first; turns of ${scale.turnMs} ms: one to warm up, then ${scale.rounds}`,
  `Conclave on nats-server ${server.version} with \`sync_interval: always\`; beside ${[...new Set([...others, ...elections, ...engines])].join('; ') || 'nobody'}`,
];
const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
const report = { findings, machine, version, settings, skipped };
const folder = isComplete ? 'bench' : isShort ? 'dist/bench-short' : 'dist/bench-partial';
const document = 'docs/internals/performance.md';
mkdirSync(folder, { recursive: true });
writeResults(join(folder, 'results.json'), findings);
if (selection.hasActors) publish(['actors'], document, 'actors', actorTableOf);
if (selection.hasSource) publish(['source'], document, 'source', actorTableOf);
if (selection.hasNear) publish(nearRows, document, 'near', actorTableOf);
if (selection.hasCeilings) publish(ceilingRows, 'docs/guides/scaling.md', 'ceilings', ceilingsOf);
writeFileSync(join(folder, 'results.svg'), `${plotOf(findings)}\n`);
if (selection.hasSummary)
  writeFileSync('README.md', withSection(readFileSync('README.md', 'utf8'), 'summary', summaryOf(report)));
const written = isComplete ? document : join(folder, 'performance.md');
const inOwnTables = (['actors', 'source', ...nearRows, ...ceilingRows] as const).flatMap(
  (row) => byRow.get(row) ?? [],
);
const rest = isComplete ? findings.filter((finding) => !inOwnTables.includes(finding)) : findings;
writeFileSync(
  written,
  withSection(readFileSync(document, 'utf8'), 'results', pageOf({ ...report, findings: rest })),
);
console.log(`\n${[outputOf(report), ...profilesOf(findings)].join('\n\n')}\n\n${seconds()} s`);
// A measure that has been renamed would otherwise be published as not measured.
for (const { label, row, measure } of summaryRows) {
  if (isAsked(row) && !findings.some(({ result }) => measure.test(result.measure)))
    throw new Error(`the row ${row} has no measure for "${label}" of the summary`);
}
