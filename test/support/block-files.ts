/** The files in which a nats-server keeps the messages of its streams, for tests that damage them. */
import { closeSync, openSync, readdirSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/** The paths of the block files of Conclave's streams below a server's store. */
export function blockFilesIn(store: string): string[] {
  const paths = readdirSync(store, { recursive: true, encoding: 'utf8' });
  return paths
    .filter((path) => /\/streams\/CONCLAVE[^/]+\/msgs\/\d+\.blk$/.test(path))
    .map((path) => join(store, path));
}

/** Changes the file in place, so that a running server may go on appending to it. */
export function flipBit(path: string, offset: number): void {
  const file = openSync(path, 'r+');
  try {
    const byte = Buffer.alloc(1);
    if (readSync(file, byte, 0, 1, offset) === 1)
      writeSync(file, Buffer.of(byte.readUInt8() ^ 1), 0, 1, offset);
  } finally {
    closeSync(file);
  }
}
