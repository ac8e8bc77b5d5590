/** The dumps of nats-server before 2.15, which are tar files. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packTar } from 'modern-tar';
import { afterAll, expect, test } from 'vitest';
import { DamagedDump } from '../../../src/nats/backup/s2.ts';
import { messagesOf } from '../../../src/nats/backup/stream-dump.ts';

const folder = mkdtempSync(join(tmpdir(), 'conclave-tar-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** A block of the server's file store, with one message on the subject `s`. */
function blockWith(sequence: number, data: string) {
  const block = Buffer.alloc(31 + data.length);
  block.writeUInt32LE(block.length);
  block.writeUInt32LE(sequence, 4);
  block.writeUInt16LE(1, 20);
  block.write(`s${data}`, 22);
  return block;
}

function tarOf(files: Record<string, Buffer>) {
  return packTar(
    Object.entries(files).map(([name, body]) => ({ header: { name, size: body.length }, body })),
  );
}

/** Reads the file from uncompressed S2 frames of 700 bytes. */
async function read(tar: Uint8Array) {
  const frames: Uint8Array[] = [];
  for (let at = 0; at < tar.length; at += 700) {
    const [head, block] = [Buffer.alloc(8, 1), tar.subarray(at, at + 700)];
    head.writeUIntLE(block.length + 4, 1, 3);
    frames.push(head, block);
  }
  writeFileSync(join(folder, 'dump'), Buffer.concat(frames));
  const texts: string[] = [];
  for await (const { data } of messagesOf(join(folder, 'dump'), 1)) texts.push(String(data));
  return texts;
}

const long = '0123456789'.repeat(500);
const files = {
  'meta.inf': Buffer.from('{}'),
  'msgs/1.blk': blockWith(1, long),
  'msgs/2.blk': blockWith(2, 'b'),
};

test('has the messages of its blocks, which may span frames', async () => {
  expect(await read(await tarOf(files))).toEqual([long, 'b']);
});

test('is damaged wherever it is cut off, also between two files', async () => {
  const tar = await tarOf(files);
  for (let length = 256; length < tar.length; length += 256)
    await expect(read(tar.subarray(0, length))).rejects.toThrow(DamagedDump);
});

test('is damaged if the server has reported an error in it', async () => {
  await expect(read(await tarOf({ ...files, 'errors.txt': Buffer.from('lost') }))).rejects.toThrow(
    DamagedDump,
  );
});
