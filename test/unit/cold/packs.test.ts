/** How much the leader reads for a task that wakes by itself. */
import { expect, test } from 'vitest';
import { run } from '../../../src/coroutine.ts';
import { PackWriter, tasksInPack } from '../../../src/runtime/leader/values/packs.ts';
import { SegmentReader, unreadableNow } from '../../../src/runtime/values/segment-reader.ts';
import { encodeMsgpack } from '../../../src/wire/encoding/msgpack.ts';

function resultOf(steps): unknown {
  let result;
  run(steps, (value) => (result = value));
  return result;
}

function packed(count, bytes) {
  const messages = [];
  const writer = new PackWriter(262_144);
  const stream = {
    *write(data) {
      return yield (done) => done(messages.push(data));
    },
  };
  const segments = Array.from({ length: count }, (_, i) => ({
    kind: 'history',
    parts: writer.add(`t-${i}`, Buffer.from(encodeMsgpack([i, 'é'.repeat(bytes / 2)]))),
  }));
  resultOf(writer.write(stream));
  return { messages, segments };
}

test.each([
  [500, 30],
  [2_000, 16],
  [10_000, 6],
])('tasks of %d bytes share a pack with %d in all', (bytes, expected) => {
  expect(tasksInPack(packed(100, bytes).messages[0])).toHaveLength(expected);
});

test('a retained segment needs no read after its pack has left the cache', () => {
  const { messages, segments } = packed(10_000, 1_000);
  let reads = 0;
  const reader = new SegmentReader(function* (_, sequence) {
    reads += 1;
    return yield (done) => done(messages[sequence - 1]);
  }, unreadableNow);
  const read = (segment) => resultOf(reader.read('one', segment));
  const first = read(segments[0]);
  reader.retain('one', segments[0]);
  segments.forEach(read);
  expect([read(segments[0]), reads]).toEqual([first, messages.length]);
  read(segments[1]);
  expect(reads).toBe(messages.length + 1);
});
