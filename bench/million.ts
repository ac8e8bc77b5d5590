/**
 * Runs millions of tasks through one fleet with default retention, to check that memory stays flat. Uses one private nats-server
 * with fsync, four agent processes, and eight loops of 100 tasks each, so at most 800 tasks are outstanding. Prints a Markdown
 * table row every 25,000 tasks, and compares the last quarter with the one before. `TASKS=n` defaults to 5,000,000, because
 * memory grows until the first request keys expire.
 */
import { connectFleet, startPrivateServer, verifyLedger, type Fleet } from 'conclave';
import { startAgentPool, type AgentPool } from './agent-pool.ts';
import { openLedgerGauge, type LedgerGauge } from './ledger-size.ts';

const AGENTS = 4;
const LOOPS = 8;
const BATCH = 100;
const SAMPLE_EVERY = 25_000;
const total = Number(process.env['TASKS'] ?? 5_000_000);
const fleetName = 'million';

interface Sample {
  readonly tasks: number;
  readonly tasksPerSecond: number;
  readonly leaderResidentMb: number;
  readonly leaderHeapMb: number;
  /** The largest among the other agents. */
  readonly standbyResidentMb: number;
  readonly ledgerMb: number;
  readonly ledgerEntries: number;
  readonly tasksKept: number;
}

const headings: Readonly<Record<keyof Sample, string>> = {
  tasks: 'tasks',
  tasksPerSecond: 'tasks/s',
  leaderResidentMb: 'leader, resident MB',
  leaderHeapMb: 'leader, heap MB',
  standbyResidentMb: 'largest standby, resident MB',
  ledgerMb: 'ledger MB',
  ledgerEntries: 'ledger entries',
  tasksKept: 'tasks kept',
};
const columns = Object.keys(headings) as (keyof Sample)[];
const row = (cells: readonly (string | number)[]): string => `| ${cells.join(' | ')} |`;
const megabytes = (bytes: number): number => Math.round(bytes / 1e5) / 10;

interface Watched {
  readonly fleet: Fleet;
  readonly pool: AgentPool;
  readonly gauge: LedgerGauge;
}

/** Submits all tasks, and takes a sample after every 25,000 outcomes. */
async function work({ fleet, pool, gauge }: Watched): Promise<readonly Sample[]> {
  const samples: Sample[] = [];
  let submitted = 0;
  let done = 0;
  let latest = performance.now();
  const sample = async (): Promise<void> => {
    const now = performance.now();
    const tasksPerSecond = Math.round((SAMPLE_EVERY * 1_000) / (now - latest));
    const tasks = done;
    latest = now;
    const [usages, ledger, status] = await Promise.all([pool.usages('heap'), gauge.read(), fleet.status()]);
    const leader = usages.find(({ isLeader }) => isLeader);
    const others = usages.filter(({ isLeader }) => !isLeader);
    const taken = {
      tasks,
      tasksPerSecond,
      leaderResidentMb: megabytes(leader?.residentBytes ?? NaN),
      leaderHeapMb: megabytes(leader?.heapBytes ?? NaN),
      standbyResidentMb: megabytes(Math.max(...others.map(({ residentBytes }) => residentBytes))),
      ledgerMb: megabytes(ledger.bytes),
      ledgerEntries: ledger.entries,
      tasksKept: status.tasks.total,
    };
    samples.push(taken);
    console.log(row(columns.map((column) => taken[column])));
  };
  const loop = async (): Promise<void> => {
    while (submitted < total) {
      submitted += BATCH;
      const batch = Array.from({ length: BATCH }, (_, i) => ({ type: 'work', payload: i }));
      const handles = await fleet.submitMany(batch);
      await Promise.all(handles.map((handle) => handle.outcome()));
      done += handles.length;
      if (done % SAMPLE_EVERY === 0) await sample();
    }
  };
  await Promise.all(Array.from({ length: LOOPS }, loop));
  return samples;
}

/** Mean of the last quarter over the mean of the quarter before it. */
function growth(samples: readonly Sample[], column: keyof Sample): string {
  const quarter = Math.floor(samples.length / 4);
  const mean = (of: readonly Sample[]): number => of.reduce((sum, each) => sum + each[column], 0) / of.length;
  return (mean(samples.slice(-quarter)) / mean(samples.slice(-2 * quarter, -quarter))).toFixed(3);
}

const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'] });
try {
  const address = { servers: server.url, fleet: fleetName };
  const pool = await startAgentPool({ ...address, agents: AGENTS });
  try {
    const fleet = await connectFleet(address);
    const gauge = await openLedgerGauge(server.url, fleetName);
    console.log(row(columns.map((column) => headings[column])));
    console.log(row(columns.map(() => '---')));
    const samples = await work({ fleet, pool, gauge });
    await gauge.close();
    await fleet.close();
    const figures = columns.filter((column) => column !== 'tasks');
    console.log('\nLast quarter over the quarter before:\n');
    console.log(row(figures.map((column) => headings[column])));
    console.log(row(figures.map(() => '---')));
    console.log(row(figures.map((column) => growth(samples, column))));
    const report = await verifyLedger(address);
    const { completed } = report.outcomes;
    console.log(`\n\`verify\`: ${report.problems.length} problems, ${completed} tasks completed.`);
  } finally {
    await pool.end();
  }
} finally {
  await server.stop();
}
