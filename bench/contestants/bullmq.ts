/** BullMQ on a Redis that syncs each command before it replies. This file has both the client and the worker process. */
import { fileURLToPath } from 'node:url';
import { SLOTS, type Contestant } from './contestant.ts';
import { packageOf, startRedis } from './programs.ts';
import { resultFor } from './values.ts';
import { startWorkers, tellDone } from './workers.ts';

/** The parts of `bullmq` that this file uses. It is not a dependency. */
interface BullMq {
  readonly Queue: new (name: string, options: object) => Queue;
  readonly QueueEvents: new (name: string, options: object) => Events;
  readonly Worker: new (name: string, work: (job: Job) => Promise<unknown>, options: object) => Worker;
}
interface Job {
  readonly id: string;
  readonly data: unknown;
  waitUntilFinished(events: Events): Promise<unknown>;
}
interface Queue {
  add(name: string, data: unknown, options: object): Promise<Job>;
  addBulk(jobs: readonly object[]): Promise<readonly Job[]>;
  close(): Promise<void>;
}
interface Events {
  waitUntilReady(): Promise<unknown>;
  close(): Promise<void>;
}
interface Worker {
  on(event: 'completed', listen: (job: Job, result: unknown) => void): void;
  waitUntilReady(): Promise<unknown>;
}

const ROLE = 'bullmq-worker';
const NAME = 'bench';
/** A worker fetches one job at a time, so several per process are faster. */
const WORKERS = 10;
const opts = { removeOnComplete: true };
/** Keep completed jobs, so that a waiting client can read them. */
const awaited = { removeOnComplete: 1_000 };

/** Throws `Missing`. */
export async function startBullMq(): Promise<Contestant> {
  const { exports, version } = packageOf('bullmq');
  const { Queue, QueueEvents } = exports as BullMq;
  const redis = await startRedis();
  const connection = { host: '127.0.0.1', port: redis.port };
  const workers = await startWorkers(fileURLToPath(import.meta.url), [ROLE, String(redis.port)]);
  const queue = new Queue(NAME, { connection });
  const events = new QueueEvents(NAME, { connection });
  await events.waitUntilReady();
  return {
    name: `BullMQ ${version} on Redis ${redis.version}`,
    work: async (payloads) => {
      const jobs = await queue.addBulk(payloads.map((data) => ({ name: 'work', data, opts })));
      await workers.done(jobs.map(({ id }) => id));
    },
    workOne: async (payload) => {
      const job = await queue.add('work', payload, awaited);
      await Promise.all([job.waitUntilFinished(events), workers.done([job.id])]);
    },
    tally: () => workers.tally(),
    close: async () => {
      await workers.end();
      await events.close();
      await queue.close();
      await redis.stop();
    },
  };
}

async function serve(port: number): Promise<void> {
  const { Worker } = packageOf('bullmq').exports as BullMq;
  const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null };
  const tell = tellDone();
  for (let i = 0; i < WORKERS; i += 1) {
    const options = { connection, concurrency: SLOTS / WORKERS };
    // Redis stores the result in the queue's stream of events.
    const worker = new Worker(NAME, ({ data }) => Promise.resolve(resultFor(data)), options);
    worker.on('completed', ({ id }, result) => tell(id, result));
    await worker.waitUntilReady();
  }
  process.send?.('ready');
}

const [role, port] = process.argv.slice(2);
if (role === ROLE) await serve(Number(port));
