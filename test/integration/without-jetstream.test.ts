/** If a fleet has no leader because JetStream is unavailable, callers are told that cause. */
import { afterEach, expect, test, vi } from 'vitest';
import { connectFleet, joinFleet } from '../../src/index.ts';
import { freePort } from '../support/free-port.ts';
import { startRawServer } from '../support/raw-server.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const ends: (() => Promise<void>)[] = [];

afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

test('a client of a server that has JetStream off is told so', async () => {
  const server = await startRawServer('');
  ends.push(() => server.stop());
  const fleet = await connectFleet({ servers: server.url, timeoutMs: 500 });
  ends.push(() => fleet.close());
  const why = { code: 'NO_LEADER', message: expect.stringContaining('the NATS server has JetStream off') };
  // On a slow machine, a call's time can be over before it has learnt the cause.
  await vi.waitFor(() => expect(fleet.submit({ type: 'scan' })).rejects.toMatchObject(why), PATIENCE_MS);
  await vi.waitFor(() => expect(fleet.status()).rejects.toMatchObject(why), PATIENCE_MS);
});

test('a call names what the standbys know of the ledger', async () => {
  const port = await freePort();
  const at = `listen: "127.0.0.1:${port}"\n`;
  const before = await startRawServer(`${at}jetstream { store_dir: "$FOLDER" }`);
  const { url: servers } = before;
  const agent = await joinFleet({
    servers,
    id: 'ada',
    timeoutMs: 1_000,
    settings: { leaveGraceMs: 200 },
    handleSignals: false,
  });
  ends.push(() => agent.leave());
  await before.stop();
  const after = await startRawServer(at);
  ends.push(() => after.stop());
  const knows = async (): Promise<boolean> => {
    const { hasLeader, reasons } = await agent.fleet.status();
    return !hasLeader && reasons.some((each) => each.includes('the ledger'));
  };
  await until(() => knows().catch(() => false));
  const why = {
    code: 'NO_LEADER',
    message: expect.stringMatching(/^fleet default has no leader: the ledger cannot be used: /),
  };
  await vi.waitFor(
    () => expect(agent.fleet.submit({ type: 'scan' })).rejects.toMatchObject(why),
    PATIENCE_MS,
  );
});
