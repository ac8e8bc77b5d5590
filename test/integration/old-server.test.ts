/** A real nats-server below the minimum version is refused with advice. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connectFleet, joinFleet } from '../../src/index.ts';
import { oldestVersion, recommendedVersions } from '../../src/nats/server/server-version.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { conclave } from '../support/command.ts';
import { olderServer } from '../support/older-servers.ts';
import { startRawServer, type RawServer } from '../support/raw-server.ts';

const program = olderServer('CONCLAVE_TOO_OLD_NATS_SERVER');

describe.skipIf(program === undefined)('a server below the minimum', () => {
  let server: RawServer;
  beforeAll(async () => {
    server = await startRawServer('jetstream { store_dir: "$FOLDER/js" }', {}, program);
  });
  afterAll(() => server.stop());

  test('is refused by an agent, a client and the command, with the actual and required versions', async () => {
    const where = { servers: server.url, log: silentLog };
    const needed = `and the ledger needs ${oldestVersion} or newer; upgrade it, preferably to ${recommendedVersions}`;
    const refusal = {
      code: 'NATS_TOO_OLD',
      message: expect.stringMatching(/^the NATS server at nats:\S+ has version 2\.\d\.\d+, /),
    };
    await expect(connectFleet(where)).rejects.toMatchObject(refusal);
    await expect(joinFleet({ ...where, id: 'ada' })).rejects.toMatchObject(refusal);
    const { exitCode, stderr } = await conclave(['status', '--servers', server.url]);
    expect({ exitCode, stderr }).toEqual({ exitCode: 3, stderr: expect.stringContaining(needed) });
  });
});
