/**
 * A web app that hands work to a fleet: one client for the whole process, and a task for each request that needs one.
 * Needs a nats-server with JetStream at NATS_URL, or on this machine.
 */
import fastify from 'fastify';
import { z } from 'zod';
import { connectFleet, defineTask, joinFleet } from 'conclave';

const servers = process.env['NATS_URL'];
const fleetName = 'web_app';
const shout = defineTask('shout', { payload: z.string().max(20), result: z.string() });

// While nobody leads, a request waits for 3 s and is answered with 503: errors of the fleet have a `status`.
const fleet = await connectFleet({ servers, fleet: fleetName, timeoutMs: 3_000 });
const app = fastify();
app.get<{ Params: { text: string } }>('/shout/:text', async ({ params }) => {
  const task = await fleet.submit(shout, params.text);
  return { text: await task.result() };
});
app.addHook('onClose', () => fleet.close());

// Agents normally run in other processes. This example starts one here, and plays the browser too.
const agent = await joinFleet({
  servers,
  fleet: fleetName,
  id: 'ada',
  tasks: [shout.handle(({ payload }) => payload.toUpperCase())],
});
const url = await app.listen({ port: 0 });
for (const text of ['hello', 'x'.repeat(21)]) {
  const answer = await fetch(`${url}/shout/${text}`);
  console.log(answer.status, await answer.text());
}
await app.close();
await agent.leave();
