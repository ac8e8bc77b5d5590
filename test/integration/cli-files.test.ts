/** Large files, JSON Lines and quoted programs, through the real command. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, expect, test } from 'vitest';
import { conclave, startConclave } from '../support/command.ts';
import { withServer } from '../support/nats-server.ts';

const folder = mkdtempSync(join(tmpdir(), 'conclave-files-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const server = withServer();
const megabyte = Buffer.alloc(1e6, '1');
const capped = { NODE_OPTIONS: '--max-old-space-size=256' };

test.each([['submit', 'a', '--payload', '-'], ['submit', 'a', '--jsonl', '-'], ['decode']])(
  'handles 200 MB on standard input with a heap of 256 MB: %s %s %s',
  async (...words) => {
    const env = { ...capped, NATS_URL: server().url };
    const { exitCode, stderr } = await conclave([...words, '--json'], {
      env,
      input: Readable.from(Array.from({ length: 200 }, () => megabyte)),
    });
    expect(JSON.parse(stderr).error).toMatchObject({
      code: 'TOO_LARGE',
      message: expect.stringContaining(words.includes('--payload') ? 'limit of 33MiB' : 'limit of 8MiB'),
    });
    expect(exitCode).toBe(2);
  },
);

test('refuses millions of empty objects within the size limit, with a heap of 256 MB', async () => {
  const input = `[${'{},'.repeat(2_700_000)}{}]`;
  const { exitCode, stderr } = await conclave(['submit', 'a', '--payload', '-'], { env: capped, input });
  expect(stderr).toContain('payload has more than 500000 arrays and objects');
  expect(exitCode).toBe(2);
});

test('checks a long string with a heap of 256 MB', async () => {
  const input = `["${'x'.repeat(30e6)}",1e999]`;
  const { exitCode, stderr } = await conclave(['submit', 'a', '--payload', '-'], { env: capped, input });
  expect(stderr).toContain('payload.1 must be a finite number');
  expect(exitCode).toBe(2);
});

test('a URL in the wrong place is printed without its password', async () => {
  for (const words of [
    ['status', '--server=nats://ada:s3,cret@a:1'],
    ['status', '--config', 'nats://ada:s3,cret@a:1'],
  ]) {
    const { stderr } = await conclave(words);
    expect(stderr).toContain('nats://***@a:1');
    expect(stderr).not.toMatch(/s3|cret/);
  }
});

test('JSON Lines run through a program with quoted arguments; a delay has a unit, and an id any case', async () => {
  const env = { NATS_URL: server().url };
  const run = `q=sh -c 'printf "[%s,\\"%s\\"]" "$(cat)" "$0"' "Daily report"`;
  await startConclave(['agent', '--id', 'a', '--run', run], { env }).line(/has joined/);
  const path = join(folder, 'batch.jsonl');
  writeFileSync(path, '{"a":1}\r\n{"a":2}\r\n');
  const { stdout } = await conclave(['submit', 'q', '--jsonl', path, '--wait', '--json'], { env });
  expect(JSON.parse(stdout).outcomes).toMatchObject([1, 2].map((a) => ({ result: [{ a }, 'Daily report'] })));

  const piped = await conclave(['submit', 'q', '--jsonl', '-', '--delay', '5m'], {
    env,
    input: '1\n2\nx\n4\n',
  });
  expect(piped.stderr).toMatch(/line 3, .*stored: 2 tasks, up to line 2/);
  const [id = '', ...others] = piped.stdout.trim().split('\n');
  expect(others).toHaveLength(1);
  const task = await conclave(['task', id.toLowerCase(), '--json'], { env });
  expect(JSON.parse(task.stdout)).toMatchObject({ id, status: 'scheduled', payload: 1 });
});
