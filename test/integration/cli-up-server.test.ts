/** `conclave up` when its own nats-server dies: real processes. */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import type { OutcomeView } from '../../src/index.ts';
import { findNatsServer } from '../../src/nats/server/server-binary.ts';
import { answerOf, isRunning, startConclave, startUp, type UpDocument } from '../support/command.ts';
import { binary } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const folders: string[] = [];
afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true });
});

function untilGone(document: UpDocument): Promise<void> {
  const pids = [document.server.pid, ...document.agents.map(({ pid }) => pid)];
  return vi.waitFor(() => expect(pids.filter(isRunning)).toEqual([]), { timeout: PATIENCE_MS, interval: 50 });
}

/** A nats-server that starts once, and fails ever after. */
async function fragileServer(): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-fragile-'));
  folders.push(folder);
  const { path } = await findNatsServer({ binary });
  const lines = [
    '#!/bin/sh',
    `case "$1" in -c) if [ -e "${folder}/used" ]; then echo 'the disk is on fire' >&2; exit 7; fi; touch "${folder}/used" ;; esac`,
    `exec "${path}" "$@"`,
  ];
  const file = join(folder, 'nats-server');
  writeFileSync(file, `${lines.join('\n')}\n`);
  chmodSync(file, 0o755);
  return file;
}

test('a server that dies is reported and restarted with its data', async () => {
  const { up, document } = await startUp(['--agents', '1', '--no-http']);
  const here = ['--servers', document.servers];
  const { id } = await answerOf<OutcomeView>(['submit', 'echo', '--payload', '1', '--wait', ...here]);
  process.kill(document.server.pid, 'SIGKILL');
  expect(JSON.parse(await up.line(/"kind":"server.ended"/))).toMatchObject({
    pid: document.server.pid,
    how: 'SIGKILL',
    lastWords: expect.arrayContaining([expect.any(String)]),
  });
  const again = JSON.parse(await up.line(/"kind":"server.started"/)) as { pid: number; url: string };
  expect(again.url).toBe(document.servers);
  expect(await answerOf<OutcomeView>(['task', id, ...here])).toMatchObject({ status: 'completed' });
  const next = await answerOf<OutcomeView>(['submit', 'echo', '--payload', '2', '--wait', ...here]);
  expect(next).toMatchObject({ status: 'completed', result: 2 });
  up.signal('SIGTERM');
  expect((await up.ended).exitCode).toBe(0);
  await untilGone(document);
  expect(isRunning(again.pid)).toBe(false);
});

test('a server that keeps dying ends the command with the reason, leaving nothing behind', async () => {
  const env = { CONCLAVE_NATS_SERVER: await fragileServer() };
  const up = startConclave(['up', '--json', '--agents', '1', '--no-http'], { env });
  const document = JSON.parse(await up.line(/"kind":"up"/)) as UpDocument;
  process.kill(document.server.pid, 'SIGKILL');
  const { exitCode, stderr } = await up.ended;
  expect(exitCode).toBe(3);
  expect(stderr).toContain('keeps exiting');
  expect(stderr).toContain('the disk is on fire');
  await untilGone(document);
});
