/** `--run` programs as real processes, without a fleet. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pino from 'pino';
import { expect, onTestFinished, test } from 'vitest';
import { handlersOfPrograms } from '../../../src/cli/agent/program-handler.ts';

function run(source: string, args = '') {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-program-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'job.sh');
  writeFileSync(path, source, { mode: 0o755 });
  const warnings: string[] = [];
  const log = pino({ level: 'warn' }, { write: (line) => warnings.push(JSON.parse(line).msg as string) });
  const handler = handlersOfPrograms({ job: `${path} ${args}` }, log).tasks['job']!;
  const context = { signal: new AbortController().signal, progress: () => undefined, log: () => undefined };
  return {
    warnings,
    result: handler({ id: 't', type: 'job' }, context) as Promise<unknown>,
  };
}

test('output with NaN is returned as text, with a warning that gives its position', async () => {
  const { result, warnings } = run(`#!/bin/sh\necho '{"mean": NaN, "count": 0}'`);
  expect(await result).toEqual({ output: '{"mean": NaN, "count": 0}' });
  expect(warnings).toEqual([expect.stringMatching(/line 1, column 10: /)]);
});

test('ordinary text gives no warning', async () => {
  const { result, warnings } = run('#!/bin/sh\necho "[INFO] done"');
  expect(await result).toEqual({ output: '[INFO] done' });
  expect(warnings).toEqual([]);
});

test.each([
  ['#!/bin/sh\r\necho 1\r\n', /job\.sh, line 1: .*CRLF/],
  ['#!/usr/bin/env sh\r\necho 1\r\n', /job\.sh, line 1: .*CRLF/],
  ['#!/no/such/shell\n', /line 1: the interpreter \/no\/such\/shell does not exist/],
])('the script %j fails with its cause', async (source, cause) => {
  const { result, warnings } = run(source);
  await expect(result).rejects.toThrow(cause);
  expect(warnings).toEqual([expect.stringMatching(cause)]);
});

test('the attempt ends with the script, and its background process keeps running', async () => {
  const pid = (await run('#!/bin/sh\nsleep 600 &\necho $!').result) as number;
  expect(process.kill(pid)).toBe(true);
});

test('warns that output is lost if a background process holds it beyond the exit', async () => {
  const { result, warnings } = run('#!/bin/sh\nsleep 600 &\necho $!');
  process.kill((await result) as number);
  expect(warnings).toEqual([expect.stringMatching(/job\.sh: .*not part of the result/)]);
});

test('a background process with redirected output gives no warning', async () => {
  const { result, warnings } = run('#!/bin/sh\nsleep 600 >/dev/null &\necho $!');
  process.kill((await result) as number);
  expect(warnings).toEqual([]);
});

test('removes a backslash as a shell does', async () => {
  const { result, warnings } = run('#!/bin/sh\nprintf %s "$2"', String.raw`first \d+`);
  expect(warnings).toEqual([]);
  expect(await result).toEqual({ output: 'd+' });
});

test('endless output is refused, even if the program ignores SIGTERM', async () => {
  await expect(run(`#!/bin/sh\ntrap '' TERM\nyes`).result).rejects.toThrow('wrote more than 4194304 bytes');
});

test('a huge line on standard error is cut', async () => {
  const { result } = run(`#!/bin/sh\nhead -c 5000000 /dev/zero | tr '\\0' x >&2\nexit 3`);
  await expect(result).rejects.toThrow(/code 3: x{4096}$/);
});
