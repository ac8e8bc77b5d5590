/**
 * Agents that share a program's existing NATS connection. The ledger needs a separate connection that never reconnects by
 * itself; `connect` opens it with the program's credentials.
 * Needs a nats-server with JetStream at NATS_URL, or on this machine.
 */
import { connect, StringCodec, type ConnectionOptions } from 'nats';
import { connectFleet, defineTask, joinFleet } from 'conclave';
import { z } from 'zod';

/** The program's own connection options, including any credentials. */
const mine: ConnectionOptions = {
  servers: process.env['NATS_URL'] ?? 'nats://127.0.0.1:4222',
  name: 'my-program',
  maxReconnectAttempts: -1,
  pingInterval: 1_000,
};
const connection = await connect(mine);

const fleetName = 'own_connection';
const shout = defineTask('shout', { payload: z.string(), result: z.string() });
const agent = await joinFleet({
  connection,
  connect: (needed) => connect({ ...mine, ...needed }),
  fleet: fleetName,
  id: 'ada',
  tasks: [shout.handle(({ payload }) => payload.toUpperCase())],
});
// A client does not read the ledger, so it needs no `connect`.
const fleet = await connectFleet({ connection, fleet: fleetName });

const task = await fleet.submit(shout, 'over my own connection');
console.log(await task.result());

await fleet.close();
await agent.leave();

// Conclave does not close the program's connection.
const text = StringCodec();
const heard = connection.subscribe('my.subject', { max: 1 });
connection.publish('my.subject', text.encode('still open'));
for await (const message of heard) console.log(text.decode(message.data));
await connection.close();
