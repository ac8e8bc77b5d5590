/** Each kind of element of an S2 block. The tests of backups decode what real servers write. */
import { expect, test } from 'vitest';
import { DamagedDump, decodeBlock, decodedSizeCounter } from '../../../src/nats/backup/s2.ts';

const varint = (value) => (value < 128 ? [value] : [(value & 127) | 128, ...varint(value >> 7)]);
const decoded = (size, elements) =>
  decodeBlock(Buffer.from([...varint(size), ...elements]), Buffer.alloc(100_000)).toString();
const abc = [2 << 2, 97, 98, 99];
/** The literal `abc`, and four bytes from an offset of three. */
const seven = [...abc, 1, 3];

test.each([
  ['a literal', 3, abc],
  ['a literal with a byte for its length', 99, [60 << 2, 98, ...Buffer.from('abc'.repeat(33))]],
  ['a copy with an offset of one byte', 7, seven],
  ['a copy with an offset of two bytes', 67, [...abc, (63 << 2) | 2, 3, 0]],
  ['a copy with an offset of four bytes', 5, [...abc, (1 << 2) | 3, 3, 0, 0, 0]],
  ['a short repeat', 7 + 8, [...seven, (4 << 2) | 1, 0]],
  ['a repeat with one byte of length', 7 + 8 + 200, [...seven, (5 << 2) | 1, 0, 200]],
  ['a repeat with two bytes of length', 7 + 260 + 256, [...seven, (6 << 2) | 1, 0, 0, 1]],
  ['a repeat with three bytes of length', 7 + 65_540 + 1, [...seven, (7 << 2) | 1, 0, 1, 0, 0]],
])('decodes %s', (_, size, elements) => {
  expect(decoded(size, elements)).toBe(''.padEnd(size, 'abc'));
});

test.each([
  ['ends within a literal', 3, abc.slice(0, -1)],
  ['ends within an offset', 7, seven.slice(0, -1)],
  ['copies from before its start', 7, [...abc, 1, 4]],
  ['repeats no offset', 7, [...abc, 1, 0]],
  ['is longer than it says', 6, seven],
  ['is shorter than it says', 8, seven],
])('refuses a block that %s', (_, size, elements) => {
  expect(() => decoded(size, elements)).toThrow(DamagedDump);
});

test('counts the decoded bytes however the file is cut into pieces', () => {
  const frame = (type, body) => [type, body.length + 4, 0, 0, 0, 0, 0, 0, ...body];
  const file = Buffer.from([...frame(1, Buffer.alloc(40)), ...frame(0x80, [1]), ...frame(0, [7, ...seven])]);
  for (let size = 1; size <= file.length; size += 1) {
    const count = decodedSizeCounter();
    let total = 0;
    for (let at = 0; at < file.length; at += size) total = count(file.subarray(at, at + size));
    expect(total).toBe(47);
  }
});
