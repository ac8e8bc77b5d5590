/** The files in which a nats-server keeps the messages of its streams, for tests that damage them. */
import { closeSync, openSync, readdirSync, readFileSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/** A record begins with its length, whose highest bit is a flag, and ends with its message and a checksum. */
const [LENGTH_BYTES, LENGTH_MASK, CHECKSUM_BYTES] = [4, 0x7f_ff_ff_ff, 8];
/** A record of this size has no message: it marks another as removed. */
const EMPTY_RECORD_BYTES = 30;

/** The paths of the block files of Conclave's streams below a server's store. The server may remove folders meanwhile. */
export function blockFilesIn(folder: string): string[] {
  const entries = unlessRemoved(() => readdirSync(folder, { withFileTypes: true })) ?? [];
  return entries.flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return blockFilesIn(path);
    return /\/streams\/CONCLAVE[^/]+\/msgs\/\d+\.blk$/.test(path) ? [path] : [];
  });
}

/**
 * Flips a bit of the middle message of a block, and returns a function that flips it back. The record's header stays intact, because the
 * server may cut off a block that it cannot parse. The server may also rewrite the file, so the repair searches for the whole record,
 * which its sequence makes unique.
 */
export function damageMessageIn(path: string): () => void {
  const records = recordsIn(unlessRemoved(() => readFileSync(path)) ?? Buffer.alloc(0));
  const record = records[Math.floor(records.length / 2)];
  if (record === undefined) return () => undefined;
  const lastByte = record.length - CHECKSUM_BYTES - 1;
  const flip = (): void => {
    unlessRemoved(() => {
      const offset = readFileSync(path).indexOf(record);
      if (offset >= 0) flipBit(path, offset + lastByte);
    });
    record.writeUInt8(record.readUInt8(lastByte) ^ 1, lastByte);
  };
  flip();
  return flip;
}

/** The complete records that have a message. */
function recordsIn(block: Buffer): Buffer[] {
  const records: Buffer[] = [];
  for (let offset = 0; offset + LENGTH_BYTES <= block.length;) {
    const length = block.readUInt32LE(offset) & LENGTH_MASK;
    if (length < EMPTY_RECORD_BYTES || offset + length > block.length) break;
    if (length > EMPTY_RECORD_BYTES) records.push(block.subarray(offset, offset + length));
    offset += length;
  }
  return records;
}

/** Null if the server has removed the file or folder. */
function unlessRemoved<T>(use: () => T): T | null {
  try {
    return use();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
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
