/** What is kept of a long text must not keep the whole text in memory. */
import { randomBytes } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { firstCharacters, lastBytes, truncated } from '../../src/lib/cut-text.ts';
import { taskErrorOf } from '../../src/runtime/agent/attempts/task-error.ts';
import { cutNote } from '../../src/runtime/heartbeats/progress.ts';
import { AttemptBuffer } from '../../src/runtime/output/attempt-buffer.ts';
import { encodeLog } from '../../src/runtime/output/encode-piece.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

function usedBytes(): number {
  collectGarbage();
  collectGarbage();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

function logged(text: string): AttemptBuffer {
  const [buffer, piece] = [new AttemptBuffer('task', 1), encodeLog(text, undefined)];
  buffer.addLogLine(piece.line ?? '');
  buffer.add(piece, null);
  return buffer;
}

test.each<[string, (text: string) => unknown]>([
  ['its start', (text) => firstCharacters(text, 100)],
  ['its marked start', (text) => truncated(text, 100)],
  ['its end', (text) => lastBytes(text, 100)],
  ['a progress note', cutNote],
  ['an error', (message) => taskErrorOf({ message })],
  ['a log line', logged],
  ['a log line that the handler cut', (text) => logged(text.slice(0, 100))],
])('%s', (_, keep) => {
  const before = usedBytes();
  const kept = Array.from({ length: 40 }, () => keep(randomBytes(500_000).toString('hex')));
  expect(usedBytes() - before).toBeLessThan(kept.length * 400_000);
});
