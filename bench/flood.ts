/**
 * Measures how much a flood of permitted messages slows another client: the median time of a task, in calm and under each flood.
 * The flood comes from a child process, which is this program with two arguments. Without the leader's rate limits, a task takes
 * several hundred times as long as in calm.
 */
import { connectFleet, startPrivateServer } from 'conclave';
import { connect } from 'nats';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startAgentPool } from './agent-pool.ts';
import { quantile } from './measures/figures.ts';
import { endProcess, startProcess } from './processes.ts';

const FLEET = 'flooded';
const PER_SECOND = 30_000;
const AT_ONCE = 500;
const TASKS = 100;
const report = { kind: 'completed', id: 't', attempt: 1, result: 1 };
/** The body of each flood's messages, by subject. */
const floods: Readonly<Record<string, object>> = {
  'agent.heartbeat.cas': { incarnation: 'x', number: 1, intervalMs: 1_000, running: [], reportsPending: 0 },
  'agent.report.cas': { incarnation: 'x', reports: Array.from({ length: 10 }, () => report) },
  'api.status': {},
  'api.barrier': {},
};

async function flood(servers: string, subject: string): Promise<never> {
  const nc = await connect({ servers });
  const data = JSON.stringify(floods[subject]);
  nc.subscribe('_INBOX.flood.>', { callback: () => undefined });
  process.once('disconnect', () => process.exit(0));
  process.send?.('ready');
  for (let dueAt = performance.now(); ; dueAt += (1_000 * AT_ONCE) / PER_SECOND) {
    await delay(Math.max(0, dueAt - performance.now()));
    for (let i = 0; i < AT_ONCE; i += 1)
      nc.publish(`conclave.${FLEET}.${subject}`, data, { reply: '_INBOX.flood.x' });
    await nc.flush();
  }
}

async function measure(): Promise<void> {
  const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'] });
  const pool = await startAgentPool({ servers: server.url, fleet: FLEET, agents: 2 });
  const fleet = await connectFleet({ servers: server.url, fleet: FLEET });
  const print = async (situation: string): Promise<void> => {
    const times: number[] = [];
    for (let i = 0; i < TASKS; i += 1) {
      const startedAt = performance.now();
      await (await fleet.submit({ type: 'work' })).result();
      times.push(performance.now() - startedAt);
    }
    console.log(`${situation.padEnd(32)}${quantile(times, 0.5).toFixed(1).padStart(8)} ms`);
  };
  await print('calm');
  for (const subject of Object.keys(floods)) {
    const flooder = await startProcess(fileURLToPath(import.meta.url), [server.url, subject]);
    await print(`flood of ${subject}`);
    await endProcess(flooder);
  }
  await fleet.close();
  await pool.end();
  await server.stop();
}

const [, , servers, subject] = process.argv;
await (servers === undefined || subject === undefined ? measure() : flood(servers, subject));
