/**
 * A plain JetStream work queue, as users would build it without Conclave, on a server that syncs every write. A `limits` stream
 * would be faster, but confirms acknowledgements that are not on disk. This file has both the producer and the worker process.
 */
import { startPrivateServer } from 'conclave';
import { fileURLToPath } from 'node:url';
import { PROCESSES, SLOTS, type Contestant } from './contestant.ts';
import { packageOf } from './programs.ts';
import { resultFor } from './values.ts';
import { startWorkers, tellDone } from './workers.ts';

/** The parts of `@nats-io/transport-node` and `@nats-io/jetstream` that this file uses. */
interface Transport {
  connect(options: object): Promise<Connection>;
}
interface Connection {
  close(): Promise<void>;
}
interface JetStream {
  jetstream(connection: Connection, options: object): Client;
  jetstreamManager(connection: Connection): Promise<Manager>;
}
interface Manager {
  readonly streams: { add(config: object): Promise<unknown> };
  readonly consumers: { add(stream: string, config: object): Promise<unknown> };
}
interface Client {
  publish(subject: string, data: string): Promise<Stored>;
  startBatch(subject: string, data: string): Promise<Batch>;
  readonly consumers: { get(stream: string, name: string): Promise<Consumer> };
}
interface Batch {
  add(subject: string, data: string): void;
  commit(subject: string, data: string): Promise<Stored>;
}
interface Stored {
  /** The stream sequence of the last message. */
  readonly seq: number;
}
interface Consumer {
  consume(options: { max_messages: number; callback: (job: Job) => void }): Promise<unknown>;
}
interface Job extends Stored {
  json(): unknown;
  ack(): void;
  ackAck(options: object): Promise<boolean>;
}

const ROLE = 'jetstream-worker';
const NAME = 'jobs';
const RESULTS = 'results';
const patient = { timeout: 60_000 };

/** Throws `Missing`. */
export async function startJetStreamQueue(binary: string | undefined): Promise<Contestant> {
  const library = packageOf('@nats-io/jetstream').exports as JetStream;
  const server = await startPrivateServer({ binary });
  const connection = await connectTo(server.url);
  const manager = await library.jetstreamManager(connection);
  await manager.streams.add({ name: NAME, subjects: [NAME], retention: 'workqueue', allow_atomic: true });
  await manager.streams.add({ name: RESULTS, subjects: [RESULTS], max_bytes: 2 ** 30, allow_atomic: true });
  const consumer = { durable_name: NAME, ack_policy: 'explicit', max_ack_pending: PROCESSES * SLOTS };
  await manager.consumers.add(NAME, consumer);
  const workers = await startWorkers(fileURLToPath(import.meta.url), [ROLE, server.url]);
  const client = library.jetstream(connection, patient);
  return {
    name: 'JetStream work queue',
    work: async (payloads) => {
      const { seq } = await publishAll(client, NAME, payloads);
      await workers.done(payloads.map((_, i) => String(seq - i)));
    },
    tally: () => workers.tally(),
    close: async () => {
      await workers.end();
      await connection.close();
      await server.stop();
    },
  };
}

/** Several values go as one atomic batch, so they get consecutive sequences. */
async function publishAll(client: Client, subject: string, values: readonly unknown[]): Promise<Stored> {
  const [first = '', ...others] = values.map((value) => JSON.stringify(value));
  const last = others.pop();
  if (last === undefined) return client.publish(subject, first);
  const batch = await client.startBatch(subject, first);
  for (const data of others) batch.add(subject, data);
  return batch.commit(subject, last);
}

function connectTo(servers: string): Promise<Connection> {
  return (packageOf('@nats-io/transport-node').exports as Transport).connect({ servers });
}

async function serve(url: string): Promise<void> {
  const library = packageOf('@nats-io/jetstream').exports as JetStream;
  const client = library.jetstream(await connectTo(url), patient);
  const consumer = await client.consumers.get(NAME, NAME);
  const tell = tellDone();
  const received: Job[] = [];
  // The server handles acknowledgements in order, so confirming the last of an event loop turn confirms all of them.
  const acknowledge = async (jobs: readonly Job[]): Promise<void> => {
    const results = jobs.map((job) => resultFor(job.json()));
    if (results.some((result) => result !== null)) await publishAll(client, RESULTS, results);
    for (const job of jobs.slice(0, -1)) job.ack();
    await jobs.at(-1)?.ackAck(patient);
    jobs.forEach(({ seq }, i) => tell(String(seq), results[i]));
  };
  const callback = (job: Job): void => {
    if (received.push(job) === 1) setImmediate(() => void acknowledge(received.splice(0)));
  };
  await consumer.consume({ max_messages: SLOTS, callback });
  process.send?.('ready');
}

const [role, url = ''] = process.argv.slice(2);
if (role === ROLE) await serve(url);
