/** Three nats-servers on this machine, for the rows with a replicated ledger. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startClusterServers } from '../test/support/cluster-servers.ts';
import { freePort } from '../test/support/free-port.ts';

/** Calls `run` with their addresses, and removes them afterwards. */
export async function withCluster(run: (servers: readonly string[]) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-bench-cluster-'));
  const place = async (name: string) => ({
    host: '127.0.0.1',
    port: await freePort(),
    routePort: await freePort(),
    store: join(folder, name),
  });
  const places = { one: await place('one'), two: await place('two'), three: await place('three') };
  const cluster = await startClusterServers({ binary: process.env['CONCLAVE_NATS_SERVER'], places, folder });
  const remove = (): void => rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  process.once('exit', remove);
  await run(cluster.urls);
  await cluster.stop();
  process.off('exit', remove);
  remove();
}
