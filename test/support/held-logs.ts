/**
 * Runs before every test file. Many tests cause warnings on purpose, and their agents have the default logger. Its lines are held back,
 * and printed only after a test that has failed. A logger that a test passes is not affected.
 */
import fs from 'node:fs';
import pino from 'pino';
import { afterEach, vi } from 'vitest';
import { processWide } from '../../src/lib/process-wide.ts';

const LINES_MAX = 200;
const destination = processWide('pinoDestination', () => pino.destination);
const lines: string[] = [];

function hold(line: string): boolean {
  if (lines.push(line) > LINES_MAX) lines.shift();
  return true;
}

pino.destination = (options) => {
  const stream = destination(options);
  // A test that watches the writes gets the lines itself.
  if (options?.dest === process.stderr.fd && !vi.isMockFunction(fs.writeSync)) stream.write = hold;
  return stream;
};

afterEach(({ task }) => {
  if (task.result?.state === 'fail') process.stderr.write(lines.splice(0).join(''));
  // The lines may belong to another test that is still running.
  else if (task.concurrent !== true) lines.length = 0;
});
