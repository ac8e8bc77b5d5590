/** The planner example against a mock model. Its one process is agent, leader and client, and is killed in every phase. */
import { execa } from 'execa';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connectFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { root } from '../support/docs.ts';
import { startFakeModel } from '../support/fake-model.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const server = withServer();
const parts = Array.from({ length: 20 }, (_, i) => `part ${i}`);

function startPlanner(env: NodeJS.ProcessEnv) {
  const running = execa(process.execPath, [join(root, 'dist/examples/planner/main.js'), 'Why?'], {
    env,
    reject: false,
  });
  onTestFinished(() => void running.kill('SIGKILL'));
  let printed = '';
  running.stdout.on('data', (data) => (printed += String(data)));
  const kill = async (): Promise<void> => {
    running.kill('SIGKILL');
    await running;
  };
  return { ended: running, printed: () => printed, kill };
}

test('the planner repeats no saved step and publishes once when killed while researching, streaming and waiting', async () => {
  const asked = { plans: 0, reports: [] as string[], parts: [] as string[] };
  let life = 1;
  const url = await startFakeModel(({ system, user }) => {
    if (system.startsWith('Split')) {
      asked.plans += 1;
      return { tokens: parts.map((part) => `${part}\n`) };
    }
    if (system.startsWith('Write')) {
      asked.reports.push(user);
      return life === 2 ? { tokens: ['A false '], isCut: true } : { tokens: ['The ', 'report.'] };
    }
    const part = JSON.parse(user) as string;
    if (asked.parts.push(part) === 1) return 429;
    return { tokens: [`answer to ${part}`], isCut: life === 1 && part === 'part 19' };
  });
  const folder = mkdtempSync(join(tmpdir(), 'conclave-planner-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const env = { NATS_URL: server().url, MODEL_URL: url, REPORTS: folder };
  const fleet = await connectFleet({ servers: server().url, log: silentLog, timeoutMs: PATIENCE_MS });
  onTestFinished(() => fleet.close());
  const completed = async () => (await fleet.tasks({ type: 'research', status: 'completed' })).tasks.length;
  const reviews = async () => (await fleet.proposals({ status: 'open' })).proposals;

  const first = startPlanner(env);
  await until(async () => asked.parts.includes('part 19') && (await completed()) === 19);
  await first.kill();
  const askedBefore = asked.parts.length;

  life = 2;
  const second = startPlanner(env);
  await until(() => second.printed().includes('A false '));
  await second.kill();
  expect(new Set(asked.parts.slice(askedBefore))).toEqual(new Set(['part 19']));

  life = 3;
  const third = startPlanner(env);
  await until(async () => third.printed().includes('The report.') && (await reviews()).length === 1);
  await third.kill();
  const reportsBefore = asked.reports.length;

  const last = startPlanner(env);
  const [review] = await reviews();
  expect(review?.data).toEqual({ report: 'The report.' });
  await fleet.vote({ proposal: review?.id ?? '', person: 'alice', decision: 'approve' });
  const { exitCode, stdout } = await last.ended;
  expect({ exitCode, stdout }).toEqual({ exitCode: 0, stdout: expect.stringContaining('Published as') });
  expect(readdirSync(folder).map((name) => readFileSync(join(folder, name), 'utf8'))).toEqual([
    'The report.',
  ]);
  expect([asked.plans, asked.reports.length]).toEqual([1, reportsBefore]);
  expect(JSON.parse(asked.reports.at(-1) ?? '')).toEqual({
    question: 'Why?',
    findings: parts.map((part) => `answer to ${part}`),
  });
});
