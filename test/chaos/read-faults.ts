/** Faults under which a server holds messages and cannot read them. Each returns a function that repairs the server. */
import { execFile } from 'node:child_process';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { blockFilesIn, damageMessageIn } from '../support/block-files.ts';
import type { ClusterServers, ServerName } from '../support/cluster-servers.ts';
import type { Undo } from './network.ts';

/** The server can open no further file. One that fails to write gives up its streams, so the repair is a restart. */
export async function starveOfFiles(servers: ClusterServers, server: ServerName): Promise<Undo> {
  await promisify(execFile)('prlimit', ['--pid', String(servers.pidOf(server)), '--nofile=3:']);
  return () => servers.restart(server);
}

/** Flips a bit in the middle of the oldest block of each stream. The repair flips it back while the server is down. */
export function damageReplica(servers: ClusterServers, server: ServerName, store: string): Undo {
  const oldestByStream = new Map<string, string>();
  const newestFirst = blockFilesIn(store).sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
  for (const path of newestFirst) oldestByStream.set(dirname(path), path);
  const repairs = [...oldestByStream.values()].map(damageMessageIn);
  return async () => {
    await servers.kill(server);
    for (const repair of repairs) repair();
    await servers.restart(server);
  };
}
