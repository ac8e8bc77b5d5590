/**
 * The rows of `make bench` for workflows and statecharts. They are measured in a process of their own, because Restate may run only
 * in a network namespace, and all contestants of a row must share one.
 */
import { startPrivateServer, type PrivateServer } from 'conclave';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { startDbos } from './contestants/dbos.ts';
import { startDurableConclave, type DurableConclave } from './contestants/durable-conclave.ts';
import type { DurableContestant } from './contestants/durable.ts';
import { Missing } from './contestants/programs.ts';
import type { Release } from './contestants/release.ts';
import { startRestate } from './contestants/restate.ts';
import { isolatingPrefix } from './isolation.ts';
import { chatOf } from './measures/chat.ts';
import { conversationOf } from './measures/conversation.ts';
import type { Finding } from './measures/finding.ts';
import { openInstancesOf, suspendedOf } from './measures/suspended.ts';
import { eventsOf, workflowsOf, type DurablePace, type DurableSides } from './measures/workflows.ts';
import type { ContestantName, Row } from './selection.ts';

export interface DurableRequest extends DurablePace {
  readonly rows: readonly Row[];
  readonly contestants: readonly ContestantName[];
  readonly release: Release | null;
  /** The number of suspended tasks. There are half as many open statecharts. */
  readonly suspended: number;
  /** The late turn of a conversation. */
  readonly turns: number;
}

export interface DurableResults {
  readonly findings: Finding[];
  readonly rivals: string[];
  /** Why a rival was left out. */
  readonly skipped: string[];
}

const ROLE = 'durable-rows';

export async function measureDurableRows(request: DurableRequest): Promise<DurableResults> {
  const own = [process.execPath, fileURLToPath(import.meta.url), ROLE, JSON.stringify(request)];
  const [command = '', ...words] = [...isolatingPrefix(), ...own];
  const child = spawn(command, words, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  const answers: DurableResults[] = [];
  child.on('message', (results: DurableResults) => answers.push(results));
  const [code] = (await once(child, 'close')) as [number | null];
  if (answers[0] === undefined) throw new Error(`the workflow benchmarks ended with ${code}`);
  return answers[0];
}

async function measure(request: DurableRequest, { url, pid }: PrivateServer): Promise<DurableResults> {
  const { rows, contestants, release, suspended } = request;
  const results: DurableResults = { findings: [], rivals: [], skipped: [] };
  const rivalOf = async (
    name: ContestantName,
    start: () => Promise<DurableContestant>,
  ): Promise<DurableContestant | null> => {
    try {
      const rival = contestants.includes(name) ? await start() : null;
      if (rival !== null) results.rivals.push(rival.name);
      return rival;
    } catch (error) {
      if (!(error instanceof Missing)) throw error;
      results.skipped.push(error.message);
      return null;
    }
  };
  const inNewFleet = async (
    fleet: string,
    run: (ours: DurableConclave) => Promise<Finding[]>,
  ): Promise<void> => {
    const ours = await startDurableConclave({ servers: url, pids: [pid], fleet });
    results.findings.push(...(await run(ours)));
    await ours.close();
  };
  const besideRelease = (
    fleet: string,
    run: (sides: Pick<DurableSides, 'ours' | 'release'>) => Promise<Finding[]>,
  ): Promise<void> =>
    inNewFleet(fleet, async (ours) => {
      const options = { servers: url, fleet: `${fleet}-release` };
      const earlier = release === null ? null : await startDurableConclave({ ...options, release });
      if (earlier !== null) results.rivals.push(earlier.name);
      const findings = await run({ ours, release: earlier });
      await earlier?.close();
      return findings;
    });
  const hasWorkflows = rows.includes('workflows');
  const sizes = (['small', 'large'] as const).filter((size) =>
    rows.includes(size === 'small' ? 'statecharts' : 'large-statecharts'),
  );
  const restate = hasWorkflows || sizes.length > 0 ? await rivalOf('restate', startRestate) : null;
  const dbos = hasWorkflows ? await rivalOf('dbos', startDbos) : null;
  if (hasWorkflows)
    await besideRelease('workflows', (sides) => workflowsOf({ ...sides, restate, dbos }, request));
  await dbos?.close();
  for (const size of sizes)
    await besideRelease(`${size}-events`, (sides) =>
      eventsOf({ ...sides, restate, dbos: null }, size, request),
    );
  await restate?.close();
  if (rows.includes('conversation'))
    await inNewFleet('conversation', (ours) => conversationOf(ours, request));
  if (rows.includes('chat')) await inNewFleet('chat', (ours) => chatOf(ours, request));
  if (rows.includes('suspended')) {
    await inNewFleet('suspended', (ours) => suspendedOf(ours, suspended, request));
    await inNewFleet('instances', (ours) => openInstancesOf(ours, suspended / 2));
  }
  return results;
}

const [role, given = ''] = process.argv.slice(2);
if (role === ROLE) {
  // Exiting ends the servers and agents that this process started.
  for (const event of ['SIGINT', 'SIGTERM', 'disconnect'] as const)
    process.once(event, () => process.exit(1));
  const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'] });
  const results = await measure(JSON.parse(given) as DurableRequest, server);
  await server.stop();
  process.send?.(results, () => process.exit(0));
}
