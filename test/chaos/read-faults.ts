/** Faults under which a server holds messages and cannot read them. Each returns a function that repairs the server. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { blockFilesIn, flipBit } from '../support/block-files.ts';
import type { ClusterServers, ServerName } from '../support/cluster-servers.ts';
import type { Undo } from './network.ts';

/** A flipped bit is recognised later by the bytes from it on, because the server may have rewritten its file. */
const CONTEXT_BYTES = 64;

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
  const flips = [...oldestByStream.values()].flatMap((path) => {
    const block = unlessPurged(() => readFileSync(path));
    if (block === null || block.length < 2 * CONTEXT_BYTES) return [];
    const offset = Math.floor(block.length / 2);
    const damaged = Buffer.from(block.subarray(offset, offset + CONTEXT_BYTES));
    damaged.writeUInt8(damaged.readUInt8() ^ 1);
    unlessPurged(() => flipBit(path, offset));
    return [{ path, damaged }];
  });
  return async () => {
    await servers.kill(server);
    for (const { path, damaged } of flips) {
      const offset = unlessPurged(() => readFileSync(path).indexOf(damaged)) ?? -1;
      if (offset >= 0) flipBit(path, offset);
    }
    await servers.restart(server);
  };
}

/** Null if the server has removed the block. */
function unlessPurged<T>(use: () => T): T | null {
  try {
    return use();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}
