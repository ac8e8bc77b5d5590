/** `conclave agent` with programs and with a module as handlers, against a real nats-server. */
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test, vi } from 'vitest';
import type { AgentView, ExplanationView, OutcomeView, TaskView } from '../../src/index.ts';
import { answerOf, conclave, isRunning, startConclave, type Running } from '../support/command.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const server = withServer();
const folder = mkdtempSync(join(tmpdir(), 'conclave-agent-'));
afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});
let count = 0;

/** A shell script that can be run. */
function script(...lines: readonly string[]): string {
  count += 1;
  const path = join(folder, `program-${count}.sh`);
  writeFileSync(path, ['#!/bin/sh', ...lines, ''].join('\n'));
  chmodSync(path, 0o755);
  return path;
}

/** An agent that has joined a fleet of its own, and the words that lead a command there. */
async function startAgent(words: readonly string[]): Promise<{ agent: Running; at: string[] }> {
  count += 1;
  const at = ['--servers', server().url, '--fleet', `fleet_${count}`];
  const agent = startConclave(['agent', '--id', 'runner', ...words, ...at]);
  await agent.line(/runner has joined/);
  return { agent, at };
}

async function outcomeOf(words: readonly string[]): Promise<OutcomeView> {
  return JSON.parse((await conclave(['submit', ...words, '--wait', '--json'])).stdout) as OutcomeView;
}

describe('an agent that runs programs', () => {
  test('passes the payload and attempt, and accepts JSON, text or empty output as the result', async () => {
    const cat = script('cat');
    const told = script(
      'printf \'{"task":"%s","type":"%s","attempt":%s,"token":%s,"attemptToken":%s}\' \\',
      '  "$CONCLAVE_TASK_ID" "$CONCLAVE_TASK_TYPE" "$CONCLAVE_ATTEMPT" "$CONCLAVE_FENCING_TOKEN" "$CONCLAVE_ATTEMPT_TOKEN"',
    );
    const words = [
      'cat',
      cat,
      'told',
      told,
      'text',
      `echo two\\ \\ words`,
      'nothing',
      'true',
      '*',
      script('echo any'),
    ];
    const runs = words.flatMap((word, i) => (i % 2 === 0 ? ['--run', `${word}=${words[i + 1] ?? ''}`] : []));
    const { at } = await startAgent([...runs, '--slots', '4']);

    const payload = { path: '/etc', list: [1, null, 'ü'] };
    expect(await outcomeOf(['cat', '--payload', JSON.stringify(payload), ...at])).toMatchObject({
      result: payload,
    });
    const { id, result } = await outcomeOf(['told', ...at]);
    const { attempts } = JSON.parse((await conclave(['task', id, '--json', ...at])).stdout) as TaskView;
    const attemptToken = attempts[0]?.attemptToken;
    expect(attemptToken).toBeGreaterThan(1);
    expect(result).toEqual({ task: id, type: 'told', attempt: 1, token: 1, attemptToken });
    expect(await outcomeOf(['text', ...at])).toMatchObject({ result: { output: 'two  words' } });
    expect(await outcomeOf(['nothing', ...at])).toMatchObject({ status: 'completed', result: null });
    expect(await outcomeOf(['whatever', ...at])).toMatchObject({ result: { output: 'any' } });
  });

  test('reruns a program that exits with code 75, without using a retry', async () => {
    const busy = script(
      '[ "$CONCLAVE_ATTEMPT" = 2 ] && exit 0',
      'echo "retry-later 0.1s type:busy" >&2',
      'exit 75',
    );
    const { at } = await startAgent(['--run', `busy=${busy}`]);
    const flags = ['--max-retries', '0', '--delay', '0', '--backoff', '1s', '--expires', '1h', '--to-each'];
    const { stdout } = await conclave(['submit', 'busy', ...flags, '--wait', '--json', ...at]);
    const { outcomes } = JSON.parse(stdout) as { outcomes: { id: string }[] };
    expect(outcomes).toMatchObject([{ status: 'completed', attempt: 2 }]);
    const shown = await conclave(['task', outcomes[0]!.id, ...at]);
    expect(shown.stdout).toMatch(/expires after +1 h\n.*first backoff +1 s\n.*for agent/);
  });

  test('retries a failed program with its last stderr lines as the error, except after exit code 65', async () => {
    const failing = script('for i in 1 2 3 4 5 6 7 8 9 10 11 12; do echo "line $i" >&2; done', 'exit 3');
    const refusing = script('echo "bad payload" >&2', 'exit 65');
    const { at } = await startAgent([
      '--run',
      `fail=${failing}`,
      '--run',
      `refuse=${refusing}`,
      '--run',
      'gone=no-such-program',
    ]);

    const failed = await outcomeOf(['fail', '--max-retries', '1', ...at]);
    expect(failed).toMatchObject({ status: 'failed', attempt: 2 });
    expect(failed.error?.message).toMatch(/exited with code 3: line 3\nline 4\n[^]*line 12$/);
    const refused = await outcomeOf(['refuse', ...at]);
    expect(refused).toMatchObject({
      status: 'failed',
      attempt: 1,
      error: { message: `${refusing} rejected the task: bad payload` },
    });
    const shown = await conclave(['task', refused.id, ...at]);
    expect(shown.stdout).toContain(`thrown\n  DoNotRetry: ${refusing} rejected the task: bad payload\n  at `);
    const gone = await outcomeOf(['gone', ...at]);
    expect(gone).toMatchObject({
      status: 'failed',
      attempt: 1,
      error: { message: 'no-such-program cannot be started (ENOENT)' },
    });
  });

  test('fails a task whose program writes what is not UTF-8', async () => {
    const { at } = await startAgent(['--run', `latin=${script(`printf '"caf\\351"'`)}`]);
    const { status, attempt, error } = await outcomeOf(['latin', ...at]);
    expect({ status, attempt }).toEqual({ status: 'failed', attempt: 1 });
    expect(error?.message).toContain('is not valid UTF-8');
  });

  test('reads progress lines, and excludes them from the error', async () => {
    const gate = join(folder, 'gate');
    const walk = script(
      'echo "progress 0.4 2 of 5 hosts" >&2',
      `while [ ! -e ${gate} ]; do sleep 0.05; done`,
      'echo "no more" >&2',
      'echo "progress 0.6" >&2',
      'exit 3',
    );
    const { at } = await startAgent(['--run', `walk=${walk}`]);

    const { id } = await answerOf<{ id: string }>(['submit', 'walk', '--max-retries', '0', ...at]);
    const next = await answerOf<{ id: string }>(['submit', 'walk', '--max-retries', '0', ...at]);
    await vi.waitFor(async () => {
      const { progress } = await answerOf<TaskView>(['task', id, ...at]);
      expect(progress).toMatchObject({ share: 0.4, note: '2 of 5 hosts' });
    }, PATIENCE_MS);
    expect((await conclave(['task', id, ...at])).stdout).toMatch(/^progress +40 %, 2 of 5 hosts, .+ ago$/m);
    const runs = (await conclave(['explain', id, ...at])).stdout;
    expect(runs).toMatch(/\(running\) runs on runner for .+, attempt 1, 0 retries left, 40 % done/);
    const waits = (await conclave(['explain', next.id, ...at])).stdout;
    expect(waits).toMatch(/\(pending\) waits: the only capable agent, runner, is full$/m);
    expect(waits).toMatch(
      /^runner +alive +1 of 1 slots are in use +wait until one is free, or give it more/m,
    );
    const { agents } = await answerOf<ExplanationView>(['explain', next.id, ...at]);
    expect(agents).toMatchObject([{ id: 'runner', obstacles: [{ kind: 'slots' }] }]);
    writeFileSync(gate, '');
    await vi.waitFor(async () => {
      const { status, error, progress } = await answerOf<TaskView>(['task', id, ...at]);
      expect({ status, progress }).toEqual({ status: 'failed', progress: null });
      expect(error?.message).toMatch(/exited with code 3: no more$/);
    }, PATIENCE_MS);
  });

  test('kills a cancelled or timed-out program and its child processes', async () => {
    const pids = join(folder, 'pids');
    const slow = script('sleep 600 &', `echo "$$ $!" >> ${pids}`, 'wait');
    const { at } = await startAgent(['--run', `slow=${slow}`]);

    const { id } = await answerOf<{ id: string }>(['submit', 'slow', ...at]);
    const started = (): number[] => readFileSync(pids, 'utf8').trim().split(/\s+/).map(Number);
    await vi.waitFor(() => expect(started()).toHaveLength(2), PATIENCE_MS);
    expect((await conclave(['cancel', id, ...at])).exitCode).toBe(0);
    await vi.waitFor(async () => {
      expect(await answerOf<TaskView>(['task', id, ...at])).toMatchObject({ status: 'cancelled' });
    }, PATIENCE_MS);
    // On a slow machine, the time can be over before the program has started its child.
    for (let ms = 250; started().length === 2; ms *= 2) {
      const timedOut = await outcomeOf(['slow', '--timeout', String(ms), '--max-retries', '0', ...at]);
      expect(timedOut.status).toBe('failed');
    }
    expect(started()).toHaveLength(4);
    await vi.waitFor(() => expect(started().filter(isRunning)).toEqual([]), PATIENCE_MS);
  });

  test('leaves at SIGTERM: the fleet sees `left`, not `dead`', async () => {
    const { agent, at } = await startAgent([
      '--run',
      'x=true',
      '--label',
      'zone=a',
      '--priority',
      '-1.5',
      '--capability',
      'b',
      '--capability',
      'a',
    ]);
    const other = startConclave(['agent', '--id', 'other', '--run', 'x=true', ...at]);
    await other.line(/other has joined/);
    const [runner] = await answerOf<AgentView[]>(['agents', '--capability', 'a', ...at]);
    expect(runner).toMatchObject({
      id: 'runner',
      labels: { zone: 'a' },
      priority: -1.5,
      capabilities: ['a', 'b'],
      handles: ['x'],
    });
    agent.signal('SIGTERM');
    const { exitCode, stderr } = await agent.ended;
    // The agent has created its fleet. On a slow machine, it has also said that it is waiting to join.
    expect([exitCode, stderr.replaceAll(/^.*(waiting to join|created an empty ledger).*\n/gm, '')]).toEqual([
      0,
      '',
    ]);
    const [left] = await answerOf<AgentView[]>(['agents', '--state', 'left', ...at]);
    expect(left).toMatchObject({ id: 'runner' });
  });

  test('is refused, with exit code 1, when a living agent has its id', async () => {
    const { at } = await startAgent(['--run', 'x=true']);
    const { exitCode, stderr } = await conclave(['agent', '--id', 'runner', '--run', 'x=true', ...at]);
    expect(exitCode).toBe(1);
    expect(stderr).toMatch(/^conclave: .*runner.*\n$/);
  });
});

test('an agent with a module runs its handlers and casts its votes', async () => {
  const path = join(folder, 'handlers.mjs');
  const lines = [
    'export const tasks = { double: ({ payload }) => payload * 2 };',
    "export const vote = ({ data }) => (data.safe ? 'approve' : 'reject');",
  ];
  writeFileSync(path, lines.join('\n'));
  const { at } = await startAgent(['--module', path]);
  expect(await outcomeOf(['double', '--payload', '21', ...at])).toMatchObject({
    result: 42,
    agent: 'runner',
  });
  expect((await conclave(['propose', 'x', '--data', '{"safe":true}', '--wait', ...at])).exitCode).toBe(0);
  expect((await conclave(['propose', 'x', '--data', '{"safe":false}', '--wait', ...at])).exitCode).toBe(1);
});

test('a module may export only whileLeading, which a graceful exit aborts and awaits', async () => {
  const path = join(folder, 'leading.mjs');
  const lines = [
    "import { setTimeout as sleep } from 'node:timers/promises';",
    'export async function whileLeading({ signal, fencingToken }) {',
    '  console.log(`leading with token ${fencingToken}`);',
    '  await sleep(3_600_000, null, { signal }).catch(() => sleep(200));',
    "  console.log('cleaned up');",
    '}',
  ];
  writeFileSync(path, lines.join('\n'));
  const { agent } = await startAgent(['--module', path]);
  await agent.line(/leading with token 1/);
  agent.signal('SIGTERM');
  expect(await agent.ended).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('cleaned up') as string,
  });
});

test('an integer in the output of a program that would be rounded fails the task', async () => {
  const { at } = await startAgent(['--run', `big=${script(`echo '{"id":1234567890123456789}'`)}`]);
  const { status, error } = await outcomeOf(['big', '--max-retries', '0', ...at]);
  expect(status).toBe('failed');
  expect(error?.message).toMatch(/result\.id .*1234567890123456789/);
});
