/** A copy of a store in `stores/`, on a private nats-server for the tests of a file or a describe. */
import { execa } from 'execa';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { startPrivateServer, type PrivateServer } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { answerOf } from '../support/command.ts';
import { binary } from '../support/nats-server.ts';

/** `commit` is that of the release which wrote the archive. A backup's server starts empty. Use the result inside tests and hooks. */
export function withStore(commit: string, kind: 'store' | 'backup' = 'store') {
  let storeDir: string;
  let server: PrivateServer;

  beforeAll(async () => {
    storeDir = mkdtempSync(join(tmpdir(), 'conclave-store-'));
    await execa('tar', [
      '-xzf',
      join(import.meta.dirname, `stores/${kind}-${commit}.tar.gz`),
      '-C',
      storeDir,
    ]);
    server = await startPrivateServer({ binary, storeDir, syncAlways: false });
  });
  afterAll(async () => {
    await server.stop();
    rmSync(storeDir, { recursive: true });
  });

  return {
    addressOf: (fleet: string) => ({ servers: server.url, fleet, log: silentLog }),
    /** Restores the fleet from the backup. */
    restore: async (fleet: string, ...flags: string[]): Promise<void> => {
      await answerOf(['restore', join(storeDir, fleet), '--servers', server.url, '--fleet', fleet, ...flags]);
    },
    /** Where a file or folder of the archive is. */
    pathOf: (name: string) => join(storeDir, name),
    /** What the release showed of the fleet before it stopped. */
    expectedOf: (fleet: string) =>
      JSON.parse(readFileSync(join(storeDir, 'expected.json'), 'utf8')).fleets[fleet],
  };
}
