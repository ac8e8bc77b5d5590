/**
 * One fleet for each region: each has its own leader, ledger and limits, and the application routes a task by its tenant.
 * Needs a nats-server with JetStream at NATS_URL, or on this machine.
 */
import { connectFleet, defineTask, joinFleet, type Fleet } from 'conclave';
import { z } from 'zod';

const servers = process.env['NATS_URL'];
const invoice = defineTask('invoice', { payload: z.string(), result: z.string() });

// In production these are separate processes, each started with the name of its fleet.
const agents = await Promise.all(
  ['eu', 'us'].map((region) =>
    joinFleet({
      servers,
      fleet: `billing_${region}`,
      id: 'worker',
      tasks: [invoice.handle(({ payload }) => `${payload} was billed in ${region}`)],
    }),
  ),
);

const fleets = {
  eu: await connectFleet({ servers, fleet: 'billing_eu' }),
  us: await connectFleet({ servers, fleet: 'billing_us' }),
};
const regionOf = { bakery: 'eu', garage: 'us' } as const;

function fleetOf(tenant: keyof typeof regionOf): Fleet {
  return fleets[regionOf[tenant]];
}

// What happens to one fleet does not affect the other.
await fleets.eu.pause('*');
const held = await fleetOf('bakery').submit(invoice, 'bakery');
const free = await fleetOf('garage').submit(invoice, 'garage');
console.log(await free.result());
console.log(`pending in eu: ${(await fleets.eu.status()).tasks.byStatus.pending}`);
await fleets.eu.resume('*');
console.log(await held.result());

for (const fleet of Object.values(fleets)) await fleet.close();
for (const agent of agents) await agent.leave();
