/** Two agents, in a fleet of their own. Only the leader polls, and the other takes over when it leaves. */
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { joinFleet } from 'conclave';

const polls = new EventEmitter();
const join = (id: string) =>
  joinFleet({
    servers: process.env['NATS_URL'],
    fleet: 'sensors',
    id,
    whileLeading: async ({ signal }) => {
      while (!signal.aborted) {
        polls.emit('poll', id);
        await sleep(1_000);
      }
    },
  });

for (const agent of [await join('first'), await join('second')]) {
  console.log('polled by', await once(polls, 'poll'));
  await agent.leave();
}
