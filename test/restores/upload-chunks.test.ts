/** How an archive is cut and paced. In `slow-transfers.test.ts`, a real server reads the result. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { blocksOf, checksumOf, DamagedDump } from '../../src/nats/backup/s2.ts';
import { chunksOf, densityGauge } from '../../src/nats/backup/upload-chunks.ts';
import { UploadWindow } from '../../src/nats/backup/upload-window.ts';
import { newFolder } from '../support/backups.ts';

const varint = (value) => (value < 128 ? [value] : [(value & 127) | 128, ...varint(value >> 7)]);
const MARK = 0xfe;

/** Each message ends with two bytes `MARK`, which occur nowhere else. */
function listOf(sizes) {
  const entries = sizes.map((size, i) =>
    Buffer.from([...[1, 1e9, i + 1, 0, size + 2].flatMap(varint), 97, ...Buffer.alloc(size), MARK, MARK]),
  );
  return Buffer.concat([Buffer.from('NATSARC1'), ...entries, Buffer.alloc(5)]);
}

function framed(list, blockBytes) {
  const parts = [];
  for (let from = 0; from < list.length; from += blockBytes) {
    const [head, block] = [Buffer.alloc(8, 1), list.subarray(from, from + blockBytes)];
    head.writeUIntLE(block.length + 4, 1, 3);
    head.writeUInt32LE(checksumOf(block), 4);
    parts.push(head, block);
  }
  return Buffer.concat(parts);
}

function fileWith(bytes) {
  const path = join(newFolder(), 'archive');
  writeFileSync(path, bytes);
  return path;
}

async function sent(archive, mayBeDense = true) {
  const chunks = [];
  for await (const chunk of chunksOf(fileWith(archive), mayBeDense, 1_000)) chunks.push(chunk);
  return { chunks, bytes: Buffer.concat(chunks.map(({ data }) => data)) };
}

const mixed = listOf(Array.from({ length: 300 }, (_, i) => (i % 100 === 50 ? 3_000 : i % 7)));

test.for([13, 997, 1e6])(
  'no frame completes over 32 messages, if the blocks had %d bytes',
  async (blockBytes) => {
    const { chunks, bytes } = await sent(framed(mixed, blockBytes));
    const blocks = [];
    for await (const block of blocksOf(fileWith(bytes))) blocks.push(Buffer.from(block));
    expect(Buffer.concat(blocks).equals(mixed)).toBe(true);
    const counts = blocks.map(
      (block) => block.filter((byte, i) => byte === MARK && block[i - 1] === MARK).length,
    );
    expect(Math.max(...counts)).toBeLessThanOrEqual(32);
    expect(chunks.filter(({ data }) => data.length === 0 || data.length > 1_000)).toEqual([]);
    // The magic counts too.
    expect(chunks.reduce((sum, { messages }) => sum + messages, 0)).toBe(301);
  },
);

test('frames with few messages, and those of an archive that is not decoded, are sent as they are', async () => {
  const [sparse, dense] = [framed(listOf(Array(100).fill(500)), 10_000), framed(mixed, 1e6)];
  expect((await sent(sparse)).bytes.equals(sparse)).toBe(true);
  expect((await sent(dense, false)).bytes.equals(dense)).toBe(true);
});

test('a stream is dense if 33 of its messages can end in one frame', () => {
  const isDense = (sizes) => sizes.some(densityGauge());
  expect(isDense(Array(100).fill(32_768))).toBe(false);
  expect(isDense(Array(32).fill(1))).toBe(false);
  expect(isDense([...Array(100).fill(1e6), ...Array(32).fill(30_000)])).toBe(true);
});

test('a damaged frame gets no new checksums', async () => {
  await expect(sent(framed(mixed, 1e6).fill(7, 2_000, 2_001))).rejects.toThrow(DamagedDump);
});

/** Sends chunks to a receiver in virtual time. Returns when it has stored the last, and the longest time that one was queued. */
function transfer(chunks, { bytesPerMs, syncMs, roundTripMs = 1 }) {
  const window = new UploadWindow(2 * 1024 ** 2);
  const pending = [];
  let [now, endsAt, queuedMs] = [0, 0, 0];
  for (const chunk of chunks) {
    while (!window.isOpen(now)) {
      const { at, acknowledged } = pending.shift();
      acknowledged((now = at));
    }
    queuedMs = Math.max(queuedMs, endsAt - now);
    endsAt = Math.max(now, endsAt) + chunk.data.length / bytesPerMs + chunk.messages * syncMs;
    pending.push({ at: endsAt + roundTripMs, acknowledged: window.sent(chunk) });
  }
  return { endsAt, queuedMs };
}

const large = Array(500).fill({ data: { length: 131_072 }, messages: 1 });
const small = Array(500).fill({ data: { length: 8_000 }, messages: 32 });

test.for([
  { bytesPerMs: 500, syncMs: 0 },
  { bytesPerMs: 1e6, syncMs: 10 },
])('a slow receiver has little queued, also when the messages become smaller: %o', (receiver) => {
  expect(transfer([...large, ...small], receiver).queuedMs).toBeLessThan(1_500);
});

test('a fast receiver that is far away is kept busy', () => {
  const receiver = { bytesPerMs: 10_000, syncMs: 0.1 };
  const [near, far] = [0, 50].map((roundTripMs) =>
    transfer([...large, ...small], { ...receiver, roundTripMs }),
  );
  expect(far.endsAt).toBeLessThan(1.1 * near.endsAt);
});
