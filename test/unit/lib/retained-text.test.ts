/** What is kept of a long text must not keep the whole text in memory. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { firstCharacters, lastBytes, truncated } from '../../../src/lib/cut-text.ts';
import { taskErrorOf } from '../../../src/runtime/agent/attempts/task-error.ts';
import { cutNote } from '../../../src/runtime/heartbeats/progress.ts';
import { AttemptBuffer } from '../../../src/runtime/output/attempt-buffer.ts';
import { encodeLog } from '../../../src/runtime/output/encode-piece.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

function usedBytes(): number {
  // V8 frees dead buffers in the background, and counts them as external memory until the next collection.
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

type Keep = (text: string) => unknown;

const keepers: Readonly<Record<string, Keep>> = {
  'its start': (text) => firstCharacters(text, 100),
  'its marked start': (text) => truncated(text, 100),
  'its end': (text) => lastBytes(text, 100),
  'a progress note': cutNote,
  'an error': (message) => taskErrorOf({ message }),
  'a log line': logged,
  'a log line that the handler cut': (text) => logged(text.slice(0, 100)),
};

/** Gives each function 20 texts of a million bytes. One function that retains them exceeds the bound. */
function retainsTexts(...functions: Keep[]): boolean {
  const before = usedBytes();
  const kept = Array.from({ length: 20 }, () =>
    functions.map((keep) => keep(Buffer.alloc(1_000_000, 'x').toString())),
  );
  return usedBytes() - before >= kept.length * 400_000;
}

test('no part that is kept of a long text retains the text', () => {
  // A full collection is slow in a process that has run other tests, so the functions are measured singly only to name the culprit.
  if (!retainsTexts(...Object.values(keepers))) return;
  const culprits = Object.entries(keepers).filter(([, keep]) => retainsTexts(keep));
  expect.fail(`the text is retained by: ${culprits.map(([name]) => name).join(', ')}`);
});

test('the measurement notices a slice, which does retain its text', () => {
  expect(retainsTexts((text) => text.slice(0, 100))).toBe(true);
});
