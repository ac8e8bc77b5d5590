/**
 * Plays twelve chargers until Ctrl-C. Each sends a heartbeat every 5 s, and installs the firmware that it is told to. After its first
 * heartbeat, c11 reports a fault, and c12 falls silent.
 */
import { connect } from 'nats';
import { setTimeout as delay } from 'node:timers/promises';

const connection = await connect({ servers: process.env['NATS_URL'] ?? 'nats://127.0.0.1:4222' });
const js = connection.jetstream();

const chargers = new Map(
  Array.from({ length: 12 }, (_, i) => [`c${i + 1}`, { site: i % 2 === 0 ? 'north' : 'south', firmware: 1 }]),
);
connection.subscribe('commands.*.flash', {
  callback: (_, command) => {
    const charger = chargers.get(command.subject.split('.')[1] ?? '');
    if (charger !== undefined) charger.firmware = Number(command.string());
  },
});

async function beat(): Promise<void> {
  for (const [name, charger] of chargers)
    await js.publish(`chargers.${name}.heartbeat`, JSON.stringify(charger));
}

await beat();
await js.publish('chargers.c11.fault', JSON.stringify({ code: 'E42' }));
chargers.delete('c12');
for (;;) {
  await delay(5_000);
  await beat();
}
