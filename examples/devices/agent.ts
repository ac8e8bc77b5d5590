/**
 * Runs the chargers' statecharts until Ctrl-C, and prints their transitions. docs/guides/devices.md walks through it.
 *
 * Needs a nats-server with JetStream at NATS_URL, or on this machine.
 */
import { connectFleet, joinFleet } from 'conclave';
import { connect } from 'nats';
import { charger, flash, repair, reports } from './charger.ts';
import { rolloutHandler } from './rollout.ts';

const servers = process.env['NATS_URL'] ?? 'nats://127.0.0.1:4222';

// The stream is yours: Conclave only reads it.
const connection = await connect({ servers });
await (await connection.jetstreamManager()).streams.add({ name: 'CHARGERS', subjects: ['chargers.>'] });

const fleet = await connectFleet({ servers, fleet: 'devices' });
fleet.onEvent('task.transitioned', ({ name, from, to }) => {
  const entered = (to as string[]).filter((state) => !(from as string[]).includes(state));
  if (entered.length > 0) console.log(`${String(name)}: ${entered.join(', ')}`);
});

const agent = await joinFleet({
  servers,
  fleet: 'devices',
  id: 'ada',
  tasks: [
    reports.handle(),
    charger.handle(),
    rolloutHandler(fleet),
    repair.handle(({ payload }) =>
      console.log(`${payload.name}: a technician is on the way for ${payload.code}`),
    ),
    flash.handle(async ({ payload: { name, firmware } }) => {
      connection.publish(`commands.${name}.flash`, String(firmware));
      await connection.flush();
    }),
  ],
});
console.log('reading the stream CHARGERS');

await agent.ended;
await Promise.all([fleet.close(), connection.close()]);
