/** The chaos run must be able to undo the damage that it does to a replica. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { damageMessageIn } from '../../support/block-files.ts';

function recordOf(sequence: number, digit: string): Buffer {
  const record = Buffer.concat([Buffer.alloc(22), Buffer.from(digit.padStart(100)), Buffer.alloc(8)]);
  record.writeUInt32LE(record.length);
  record.writeUInt32LE(sequence, 4);
  return record;
}

test('a damaged message is repaired although it has moved, and now equals an earlier one', () => {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-block-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, '1.blk');
  const [purged, earlier, last] = [recordOf(1, '0'), recordOf(2, '3'), recordOf(4, '0')];
  writeFileSync(path, Buffer.concat([purged, earlier, recordOf(3, '2'), last]));

  const repair = damageMessageIn(path);
  expect(readFileSync(path)).toEqual(Buffer.concat([purged, earlier, recordOf(3, '3'), last]));
  writeFileSync(path, readFileSync(path).subarray(purged.length));
  repair();
  expect(readFileSync(path)).toEqual(Buffer.concat([earlier, recordOf(3, '2'), last]));
});
