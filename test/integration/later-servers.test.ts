/** A process keeps all the addresses that it was given, also those that were down when it started. */
import { expect, test } from 'vitest';
import { openNatsPorts } from '../../src/nats/ports.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { cleanUp } from '../support/clean-up.ts';
import { freePort } from '../support/free-port.ts';
import { serverWith } from '../support/limited-account.ts';
import { startRawServer } from '../support/raw-server.ts';

test('every client reconnects to a server that starts later', async () => {
  const [first, port] = [await startRawServer(''), await freePort()];
  const address = {
    servers: [first.url, `nats://127.0.0.1:${port}`],
    fleet: 'default',
    role: 'test',
    log: silentLog,
  };
  // Each client tries the addresses in a random order, so about half of them meet the one that is down.
  const clients = await Promise.all(
    Array.from({ length: 20 }, (_, i) => openNatsPorts({ ...address, id: `c${i}` })),
  );
  for (const client of clients) cleanUp(() => client.close());
  const firstId = clients[0]!.bus.serverId;
  await first.stop();
  await serverWith(`listen: "127.0.0.1:${port}"`);
  const moved = () => clients.filter(({ bus }) => bus.serverId !== null && bus.serverId !== firstId).length;
  await expect.poll(moved).toBe(clients.length);
});
