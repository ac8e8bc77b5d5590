/** The logger of short commands decides by itself which lines are worth loading pino for. */
import fs from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { lazyLoggerOf } from '../../../src/cli/output/logger.ts';

test.each([
  ['debug', ['debug', 'info', 'warn', 'error']],
  ['warn', ['warn', 'error']],
  ['silent', []],
] as const)('at level %s it writes the lines of %j', (logLevel, expected) => {
  const lines: unknown[] = [];
  const write = vi.spyOn(fs, 'writeSync').mockImplementation((_, text: string) => {
    lines.push(JSON.parse(text));
    return Buffer.byteLength(text);
  });
  onTestFinished(() => write.mockRestore());
  const log = lazyLoggerOf({ isJson: true, logLevel }, 'ada');
  for (const level of ['debug', 'info', 'warn', 'error'] as const) log[level]({ n: 1 }, level);
  expect(lines).toMatchObject(expected.map((msg) => ({ agent: 'ada', n: 1, msg })));
});
