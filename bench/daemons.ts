/**
 * 10,000 daemons on 100 agents, with default settings: the CPU time of the idle leader, and how long the daemons of a killed agent are down.
 * The leader and each agent that is killed have a process of their own. The other agents share one.
 */
import { connectFleet, startPrivateServer } from 'conclave';
import type { ChildProcess } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startAgent, type Usage } from './agent-pool.ts';
import { ask, endProcess, startProcess } from './processes.ts';

const [DAEMONS, AGENTS, SLOTS, KILLS, BATCH] = [10_000, 100, 120, 3, 500];
/** After a minute, every daemon is stable. */
const SETTLE_MS = 65_000;
const IDLE_MS = 30_000;

const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'] });
const servers = server.url;
const leader = await startAgent({ servers, id: 'leader', isIdle: true });
const program = fileURLToPath(new URL('daemon-agents.js', import.meta.url));
const ids = Array.from({ length: AGENTS }, (_, i) => `agent-${i}`);
const hosts: ChildProcess[] = [];
for (const group of [ids.slice(KILLS), ...ids.slice(0, KILLS).map((id) => [id])])
  hosts.push(await startProcess(program, [servers, String(SLOTS), ...group]));

async function untilAllRun(): Promise<void> {
  for (;;) {
    const counts = await Promise.all(hosts.map((host) => ask<number>(host, 'running')));
    if (counts.reduce((sum, count) => sum + count) === DAEMONS) return;
    await delay(20);
  }
}

const fleet = await connectFleet({ servers, timeoutMs: 120_000 });
for (let from = 0; from < DAEMONS; from += BATCH)
  await fleet.submitMany(
    Array.from({ length: BATCH }, (_, i) => ({ type: 'watch', name: `camera-${from + i}`, daemon: true })),
  );
await untilAllRun();
await delay(SETTLE_MS);

const before = await ask<Usage>(leader, 'usage');
const idleSince = performance.now();
await delay(IDLE_MS);
const { cpuMs } = await ask<Usage>(leader, 'usage');
console.log(
  `idle leader: ${((cpuMs - before.cpuMs) / (performance.now() - idleSince)).toFixed(3)} of a core`,
);

for (let i = 0; i < KILLS; i += 1) {
  const victim = hosts.pop() as ChildProcess;
  const lost = await ask<number>(victim, 'running');
  const killedAt = performance.now();
  victim.kill('SIGKILL');
  await untilAllRun();
  console.log(
    `${lost} daemons of a killed agent run again after ${Math.round(performance.now() - killedAt)} ms`,
  );
}

await fleet.close();
for (const each of [leader, ...hosts]) await endProcess(each);
await server.stop();
