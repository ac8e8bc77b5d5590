/**
 * A handler that computes for a long time runs in a worker thread, so that its agent keeps sending heartbeats and can stop it.
 * Needs a nats-server with JetStream at NATS_URL, or on this machine. COMPUTE_MS sets how long the task computes.
 */
import { once } from 'node:events';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';

/** Stands for your computation. It never yields to the event loop. */
function compute(ms: number): number {
  let rounds = 0;
  for (const end = performance.now() + ms; performance.now() < end;) rounds += 1;
  return rounds;
}

async function inWorker(input: unknown, signal: AbortSignal): Promise<unknown> {
  const worker = new Worker(new URL(import.meta.url), { workerData: input });
  try {
    // Rejects if the worker throws, or if the task is cancelled or times out.
    const [result] = (await once(worker, 'message', { signal })) as [unknown];
    return result;
  } finally {
    await worker.terminate();
  }
}

async function main(): Promise<void> {
  // Imported here, so that worker threads do not load it.
  const { joinFleet } = await import('conclave');

  const agent = await joinFleet({
    servers: process.env['NATS_URL'],
    fleet: 'cpu_bound',
    id: 'worker',
    slots: 1,
    tasks: { compute: ({ payload }, { signal }) => inWorker(payload, signal) },
  });
  const { fleet } = agent;

  const endless = await fleet.submit({ type: 'compute', payload: 1e12, runTimeoutMs: 500, maxRetries: 0 });
  console.log(`endless task: ${(await endless.outcome()).error?.code}`);

  const long = await fleet.submit({ type: 'compute', payload: Number(process.env['COMPUTE_MS'] ?? 8_000) });
  const { status, attempt } = await long.outcome();
  const { deaths } = (await fleet.status()).recovery;
  console.log(`long task: ${status} in attempt ${attempt}; agents declared dead: ${deaths}`);
  await agent.leave();
}

if (isMainThread) await main();
else parentPort?.postMessage(compute(workerData as number));
