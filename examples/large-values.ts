/**
 * Values over the size limit of a task: they go into NATS's object store, and the task carries their names.
 * Needs a nats-server with JetStream at NATS_URL, or on this machine.
 */
import { DoNotRetry, defineTask, joinFleet } from 'conclave';
import { connect, nanos } from 'nats';
import { createHash, randomBytes } from 'node:crypto';
import { z } from 'zod';

const servers = process.env['NATS_URL'] ?? 'nats://127.0.0.1:4222';
const connection = await connect({ servers });
const store = await connection.jetstream().views.os('task-values', {
  // Longer than a task may wait and be retried, and than its result is needed.
  ttl: nanos(14 * 24 * 60 * 60 * 1_000),
  max_bytes: 256 * 1_024 * 1_024,
});

/** The name is the digest, so a retry or a stale attempt never overwrites an object with other content. */
async function put(data: Uint8Array): Promise<string> {
  const name = createHash('sha256').update(data).digest('hex');
  await store.putBlob({ name }, data);
  return name;
}

async function get(name: string): Promise<Uint8Array> {
  const data = await store.getBlob(name);
  if (data === null) throw new DoNotRetry(`object ${name} has expired or was deleted`);
  return data;
}

const reverse = defineTask('reverse', { payload: z.string(), result: z.string() });
const agent = await joinFleet({
  servers,
  fleet: 'large_values',
  id: 'worker',
  tasks: [reverse.handle(async ({ payload }) => put((await get(payload)).toReversed()))],
});
const { fleet } = agent;

const input = randomBytes(5_000_000);
const task = await fleet.submit(reverse, await put(input));
const output = await get(await task.result());
console.log(`by name: ${output.length} bytes, reversed: ${input.equals(output.toReversed())}`);

// The same value does not fit into a task.
await fleet.submit(reverse, input.toString('base64')).catch((error: unknown) => {
  console.log(`inline: ${String(error)}`);
});

await agent.leave();
await connection.close();
