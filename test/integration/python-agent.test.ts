/** `examples/agent.py`, where Python is: it keeps the rules, and works and votes on while leaders die. */
import { execa } from 'execa';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { connectFleet } from '../../src/index.ts';
import { endAgents, startAgent } from '../support/agent-process.ts';
import { conclave } from '../support/command.ts';
import { root } from '../support/docs.ts';
import { withServer } from '../support/nats-server.ts';
import { probingSettings } from '../support/patient-settings.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const NATS_PY = '2.17.0';
const folder = join(root, '.local', `nats-py-${NATS_PY}`);
const python = join(folder, 'bin/python');
const example = join(root, 'examples/agent.py');

const missing = await install();
if (missing !== null) process.stdout.write(`SKIPPED: ${missing}\n`);

/** Returns null if the agent's dependencies are installed. */
async function install(): Promise<string | null> {
  const check = ['-c', 'import asyncio, nats; asyncio.TaskGroup'];
  if (existsSync(python) && !(await execa(python, check, { reject: false })).failed) return null;
  const made = await execa('python3', ['-m', 'venv', folder], { reject: false });
  if (made.failed) return 'there is no python3 with venv here';
  const installed = await execa(python, ['-m', 'pip', 'install', '--quiet', `nats-py==${NATS_PY}`], {
    reject: false,
  });
  if (installed.failed) return `nats-py cannot be installed: ${installed.stderr.slice(-300)}`;
  return (await execa(python, check, { reject: false })).failed ? 'Python is older than 3.11 here' : null;
}

describe.skipIf(missing !== null).concurrent('an agent in Python', () => {
  const server = withServer();
  afterAll(endAgents);
  const settings = { ...probingSettings, heartbeatIntervalMs: 250, unreachableMs: 300 };

  test('passes all conformance checks', async () => {
    const { stdout, exitCode } = await conclave([
      'try-agent',
      ...['--timeout', String(PATIENCE_MS)],
      ...['--', python, example],
    ]);
    expect([stdout.match(/^K\d+ +ok/gm)?.length, exitCode], stdout).toEqual([26, 0]);
  });

  test('saves, suspends and streams in a real fleet, and continues after it was killed', async ({
    onTestFinished,
  }) => {
    const fleet = 'patient';
    await startAgent({ servers: server().url, fleet, handles: [], id: 'a', settings });
    const start = (id: string) => {
      const env = { NATS_URL: server().url, CONCLAVE_FLEET: fleet, CONCLAVE_AGENT_ID: id };
      const agent = execa(python, [example], { env, reject: false });
      onTestFinished(() => void agent.kill('SIGKILL'));
      return agent;
    };
    const first = start('monty');
    const client = await connectFleet({ servers: server().url, fleet, timeoutMs: PATIENCE_MS });
    onTestFinished(() => client.close());
    const words = Array.from({ length: 25 }, (_, i) => `wörd ${i}`);
    const told = await client.submit({ type: 'tell', payload: words });
    await told.result();
    const values: unknown[] = [];
    for await (const piece of told.output()) values.push(piece.kind === 'value' ? piece.value : piece);
    expect(values).toEqual(words);

    // Together these values do not fit into the assignment, so the agent fetches a page.
    const [payload, text] = ['p'.repeat(200_000), 'm'.repeat(200_000)];
    const task = await client.submit({ type: 'keep', payload });
    await until(async () => (await task.status()) === 'suspended');
    first.kill('SIGKILL');
    await until(async () => (await client.agents({ state: 'dead' })).length === 1);
    for (const i of [1, 2, 3]) await task.send({ i, text });
    void start('brian');
    expect(await task.outcome()).toMatchObject({
      agent: 'brian',
      result: [payload, { i: 1, text }],
      unread: 2,
    });
  });

  test('finishes its tasks and votes despite two leader deaths, and leaves cleanly', async ({
    onTestFinished,
  }) => {
    const fleet = 'snakes';
    const shared = { servers: server().url, fleet, handles: [], settings };
    const leaders = [
      await startAgent({ ...shared, id: 'a', priority: 3 }),
      await startAgent({ ...shared, id: 'b', priority: 2 }),
      await startAgent({ ...shared, id: 'c', priority: 1 }),
    ];
    const env = { NATS_URL: server().url, CONCLAVE_FLEET: fleet, CONCLAVE_AGENT_ID: 'monty' };
    const agent = execa(python, [example], { env, reject: false });
    onTestFinished(() => void agent.kill('SIGKILL'));
    const client = await connectFleet({ servers: server().url, fleet, timeoutMs: PATIENCE_MS });
    await until(async () => (await client.agents({ state: 'alive' })).some(({ id }) => id === 'monty'));
    const tasks = await client.submitMany(
      Array.from({ length: 40 }, (_, i) => ({
        type: i % 2 === 0 ? 'slow' : 'echo',
        payload: { ms: 100, i },
      })),
    );
    while (leaders.length > 1) {
      const { leader } = await client.status();
      const place = leaders.findIndex(({ id }) => id === leader);
      if (place >= 0) leaders.splice(place, 1)[0]?.signal('SIGKILL');
    }
    const outcomes = await Promise.all(tasks.map((task) => task.outcome()));
    expect(outcomes.map(({ status, agent: by, attempt }) => [status, by, attempt])).toEqual(
      tasks.map(() => ['completed', 'monty', 1]),
    );
    // Everybody who is there has to take part.
    await until(async () => (await client.agents({ state: 'dead' })).length === 2);
    expect(await client.propose({ type: 'release', quorum: 1 })).toMatchObject({ approved: true });
    agent.kill('SIGTERM');
    expect(await agent).toMatchObject({ exitCode: 0, stderr: '' });
    await until(async () => (await client.agents()).find(({ id }) => id === 'monty')?.state === 'left');
    await client.close();
  });
});
