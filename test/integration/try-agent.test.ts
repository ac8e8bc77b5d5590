/** `conclave try-agent`: our own agents keep its rules, and for each rule there is an agent that is caught breaking it. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import type { Result } from '../../src/cli/try-agent/run-checks.ts';
import { agentFlaws, flawedAgent } from '../support/agent-flaws.ts';
import { cleanUpAfterAll } from '../support/clean-up.ts';
import { conclave, isRunning, program, startConclave } from '../support/command.ts';
import { root } from '../support/docs.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

cleanUpAfterAll();
const folder = mkdtempSync(join(tmpdir(), 'conclave-try-'));
const handlers = join(folder, 'handlers.mjs');
writeFileSync(
  handlers,
  `import { setTimeout as sleep } from 'node:timers/promises';
   export const tasks = {
     echo: ({ payload }) => payload,
     slow: ({ payload }, { signal }) => sleep(payload.ms, null, { signal }),
     fail: ({ payload }) => { throw new Error(payload.message); },
     keep: async ({ payload }, { saved, save, receive }) => {
       if (!('kept' in saved)) await save('kept', payload);
       return [saved.kept ?? payload, await receive('message')];
     },
     tell: ({ payload }, { write }) => payload.forEach((value) => write(value)),
     half: (_, { progress, signal }) => (progress(0.5), sleep(600_000, null, { signal })),
     flow: async (_, { receive, step }) => {
       const first = await receive('first');
       return [await step('echo', () => first), await receive('second')];
     },
   };
   export const vote = () => 'approve';`,
);
afterAll(() => {
  rmSync(folder, { recursive: true });
});

/** Rule → what the agent did instead; null: it keeps the rule. */
async function tried(
  words: readonly string[],
  agent: readonly string[],
): Promise<Record<string, string | null>> {
  const options = ['--json', '--timeout', String(PATIENCE_MS)];
  const { stdout, stderr } = await conclave(['try-agent', ...options, ...words, '--', ...agent], {
    cwd: root,
  });
  expect(stderr).toBe('');
  const results = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Result);
  return Object.fromEntries(results.map(({ id, problem, skipped }) => [id, skipped ?? problem]));
}

const all = Object.fromEntries(Object.keys(agentFlaws).map((id) => [id, null]));

// Some checks time the agent, so these do not share the machine with the many processes of the other tests.
describe('a correct agent', () => {
  test.concurrent.each([[['--slots', '4']], [['--slots', '2', '--no-electable']]])(
    'our own agent passes all checks: %j',
    async (words) => {
      const agent = [process.execPath, program, 'agent', '--module', handlers, ...words];
      expect(await tried([], agent)).toEqual(all);
    },
  );

  test.concurrent('an agent written from the guide alone passes all checks', async () => {
    expect(await tried([], [process.execPath, 'test/support/plain-agent.mjs'])).toEqual(all);
  });
});

test.concurrent('the checks of a feature are skipped without the feature, or without its task type', async () => {
  const unannounced = flawedAgent({ find: "['durable', ", instead: '[', told: '' });
  const unhandled = flawedAgent({ find: '  tell: ', instead: '  other: ', told: '' });
  expect(await tried(['--check', 'K21'], unannounced)).toEqual({
    K21: 'it does not announce the feature durable',
  });
  expect(await tried(['--check', 'K25'], unhandled)).toEqual({ K25: 'it does not handle the type tell' });
});

test.concurrent('a command that cannot start is bad input, and a silent one times out quickly', async () => {
  const missing = await conclave(['try-agent', '--', 'no-such-program']);
  expect(missing).toMatchObject({ exitCode: 2, stdout: '' });
  expect(missing.stderr).toContain('command cannot be started: spawn no-such-program ENOENT');
  const silent = await conclave(['try-agent', '--', 'sh', '-c', 'echo not yet; exit 3']);
  expect(silent.exitCode).toBe(1);
  expect(silent.stdout.split('\n').map((line) => line.trim())).toEqual([
    expect.stringMatching(/^K1 +broken/),
    'it ended with exit code 3; expected it to join',
    '| not yet',
    '',
  ]);
  expect(silent.stderr).toBe('the agent sent no messages, so the other checks were skipped\n');
});

test.concurrent('the agent ends with the command', async () => {
  const file = join(folder, 'pid');
  const running = startConclave(['try-agent', '--', 'sh', '-c', `echo $$ > ${file}; exec sleep 1000`]);
  await until(() => existsSync(file) && readFileSync(file, 'utf8').endsWith('\n'));
  running.signal('SIGTERM');
  await running.ended;
  await until(() => !isRunning(Number(readFileSync(file, 'utf8'))));
});

test.concurrent.each(Object.entries(agentFlaws))('reports an agent that breaks %s', async (id, flaw) => {
  const { [id]: problem } = await tried(['--check', id], flawedAgent(flaw));
  expect(problem).toContain(flaw.told);
});
