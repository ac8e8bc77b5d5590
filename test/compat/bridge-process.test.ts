/** Bridges that concern a whole process: warnings that come once, and the end after a signal. */
import { execa } from 'execa';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { withServer } from '../support/nats-server.ts';

const server = withServer();

async function afterSigterm(...words: string[]) {
  const file = join(import.meta.dirname, 'old-program.mjs');
  const program = execa(process.execPath, [file, server().url, ...words], {
    reject: false,
    forceKillAfterDelay: false,
  });
  onTestFinished(() => void program.kill('SIGKILL'));
  await Promise.race([once(program.stdout, 'data'), program]);
  program.kill('SIGTERM');
  return await program;
}

test('a program for 0.1.0 is warned once of each deprecation, and finishes after SIGTERM', async () => {
  const { exitCode, stdout, stderr } = await afterSigterm('old');
  expect({ exitCode, stdout }).toEqual({ exitCode: 0, stdout: 'ready\nfinished' });
  const warned = stderr
    .split('\n')
    .flatMap((line) => (JSON.parse(line) as { deprecated?: string }).deprecated ?? []);
  expect(warned).toEqual(['options.port', 'settings.resendMs', 'approval.voters']);
});

test('a program that waits forever at top level exits on the signal, as in 0.2.0', async () => {
  expect(await afterSigterm('waiting', 'never')).toMatchObject({ signal: 'SIGTERM' });
});
