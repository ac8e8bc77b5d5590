/** `conclave up` and the commands against the fleet that it starts: real processes, a real nats-server. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  joinFleet,
  type AgentView,
  type HistoryReport,
  type OutcomeView,
  type StatusView,
  type TaskPage,
} from '../../src/index.ts';
import {
  answerOf,
  conclave,
  isRunning,
  startConclave,
  startUp,
  withUp,
  type UpDocument,
} from '../support/command.ts';
import { freePort } from '../support/free-port.ts';
import { PATIENCE_MS } from '../support/until.ts';

const folders: string[] = [];
afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true });
});

function pidsOf(document: UpDocument): number[] {
  return [document.server.pid, ...document.agents.map(({ pid }) => pid)];
}

async function untilGone(pids: readonly number[]): Promise<void> {
  await vi.waitFor(() => expect(pids.filter(isRunning)).toEqual([]), { timeout: PATIENCE_MS, interval: 50 });
}

describe('with a fleet that `up` has started', () => {
  const fleet = withUp(['--agents', '3']);
  const here = (...words: string[]): string[] => [...words, '--servers', fleet().document.servers];

  test('submit gives tasks to agents, and prints their results', async () => {
    const echo = await answerOf<OutcomeView>(here('submit', 'echo', '--payload', '{"a":[1,"ü"]}', '--wait'));
    expect(echo).toMatchObject({ status: 'completed', result: { a: [1, 'ü'] }, attempt: 1 });
    const scan = await conclave(here('submit', 'scan', '--payload', '{"path":"/"}', '--wait'));
    expect(scan.exitCode).toBe(0);
    expect(JSON.parse(scan.stdout)).toMatchObject({ path: '/', findings: expect.any(Array) });
    const address = await conclave(here('submit', 'scan', '--target', '192.168.1.100', '--wait'));
    expect(JSON.parse(address.stdout)).toMatchObject({
      scanned: false,
      note: expect.stringContaining('nothing to 192.168.1.100'),
    });
    const many = await conclave(here('submit', 'sleep', '--payload', '{"ms":1}', '--count', '40', '--wait'));
    expect(many).toMatchObject({ exitCode: 0, stdout: expect.stringMatching(/40 tasks in/) });
    const failed = await conclave(here('submit', 'scan', '--payload', '{"path":"/nowhere"}', '--wait'));
    expect(failed).toMatchObject({
      exitCode: 1,
      stdout: expect.stringContaining('/nowhere cannot be read'),
    });
  });

  test.runIf(process.platform === 'linux')(
    'open shows the page in a browser, or says where it is',
    async () => {
      const { port } = new URL(fleet().document.http);
      const folder = mkdtempSync(join(tmpdir(), 'conclave-open-'));
      folders.push(folder);
      const [browser, seen] = [join(folder, 'browser'), join(folder, 'seen')];
      writeFileSync(browser, `#!/bin/sh\necho "$1" >'${seen}'\n`, { mode: 0o755 });
      const page = `http://127.0.0.1:${port}/`;
      const noScreen = {
        BROWSER: '',
        DISPLAY: '',
        WAYLAND_DISPLAY: '',
        WSL_DISTRO_NAME: '',
        DESKTOP_SESSION: '',
      };
      const opened = await conclave(['open', '--port', port], { env: { ...noScreen, BROWSER: browser } });
      expect(opened).toMatchObject({ exitCode: 0, stdout: `${page} is open in your browser\n` });
      await vi.waitFor(() => expect(readFileSync(seen, 'utf8')).toBe(`${page}\n`), PATIENCE_MS);
      const told = await conclave(['open', '--port', port], { env: noScreen });
      expect(told.stdout).toBe(`no browser is available; the console is at ${page}\n`);
      const nobody = await conclave(['open', '--port', String(await freePort())], { env: noScreen });
      expect(nobody).toMatchObject({
        exitCode: 1,
        stderr: expect.stringContaining('no console is served at'),
      });
    },
  );

  test('what is not found over HTTP names the fleet', async () => {
    const response = await fetch(`${fleet().document.http}/coordination/tasks/nothing`);
    expect(await response.text()).toContain('no task nothing in fleet default');
  });

  test('agents shows the process id of each', async () => {
    const { stdout } = await conclave(here('agents'));
    for (const { id, pid } of fleet().document.agents)
      expect(stdout).toMatch(new RegExp(`^${id} +\\w+ +\\S+ +${pid} `, 'm'));
  });

  test('the same key gives the same task', async () => {
    const first = await conclave(here('submit', 'echo', '--key', 'nightly'));
    const second = await conclave(here('submit', 'echo', '--key', 'nightly'));
    expect(second).toEqual(first);
    expect(first).toMatchObject({ exitCode: 0, stdout: expect.stringMatching(/^\w{26}\n$/) });
  });

  test('tasks lists the tasks, and task shows one', async () => {
    await conclave(
      here('submit', 'sleep', '--payload', '{"ms":2}', '--count', '6', '--target', 'host', '--wait'),
    );
    const filter = ['--status', 'completed', '--type', 'sleep', '--limit', '5'];
    const page = await answerOf<TaskPage>(here('tasks', ...filter));
    expect(page).toMatchObject({ tasks: { length: 5 } });
    expect(page.total).toBeGreaterThanOrEqual(6);
    const table = await conclave(here('tasks', ...filter));
    expect(table.stdout.match(/^\w{26} +sleep +completed/gm)).toHaveLength(5);
    expect(table.stdout).toContain(`\nnext page: --cursor ${page.next ?? 'nothing'}\n`);
    const rest = await answerOf<TaskPage>(here('tasks', ...filter, '--cursor', page.next ?? ''));
    expect(rest.tasks.map(({ id }) => id)).not.toContain(page.tasks[0]?.id);
    const [newest] = (await answerOf<TaskPage>(here('tasks', '--text', 'HOST', '--newest'))).tasks;
    expect(newest).toMatchObject({ type: 'sleep', target: 'host' });
    const shown = await conclave(here('task', page.tasks[0]?.id ?? ''));
    expect(shown).toMatchObject({ exitCode: 0, stdout: expect.stringMatching(/status +completed/) });
    expect(await conclave(here('task', 'nothing'))).toMatchObject({
      exitCode: 1,
      stderr: 'conclave: no task nothing in fleet default\n',
    });
  });

  test('cancel stops a running task, and says when there is nothing to stop', async () => {
    const { id } = await answerOf<{ id: string }>(here('submit', 'sleep', '--payload', '{"ms":3600000}'));
    expect(await conclave(here('cancel', id))).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining('cancel'),
    });
    await vi.waitFor(async () => {
      expect(await answerOf<OutcomeView>(here('task', id))).toMatchObject({ status: 'cancelled' });
    }, PATIENCE_MS);
    const again = await conclave(here('cancel', id));
    expect(again).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('cancelled') });
  });

  test('propose says what the fleet decides', async () => {
    const approved = await conclave(
      here('propose', 'policy_change', '--data', '{"threshold":0.95}', '--wait'),
    );
    expect(approved).toMatchObject({ exitCode: 0, stdout: expect.stringMatching(/status +approved/) });
    const rejected = await conclave(
      here('propose', 'policy_change', '--data', '{"threshold":0.999}', '--wait'),
    );
    expect(rejected).toMatchObject({ exitCode: 1, stdout: expect.stringMatching(/status +rejected/) });
    const all = await conclave(here('proposals', '--status', 'rejected'));
    expect(all.stdout).toMatch(/^\w{26} +policy_change +rejected/m);
  });

  test("vote accepts only the proposal's named people", async () => {
    const open = ['propose', 'release', '--person', 'grace', '--timeout', '1h'];
    const { id } = await answerOf<{ id: string }>(here(...open));
    const stranger = await conclave(here('vote', id, 'approve', '--as', 'mallory'));
    expect(stranger).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('mallory') });
    const ballot = await conclave(here('vote', id, 'approve', '--as', 'grace', '--reason', 'looks right'));
    expect(ballot).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('grace votes approve') });
    await vi.waitFor(async () => {
      const { stdout } = await conclave(here('proposal', id));
      expect(stdout).toMatch(/status +approved/);
      expect(stdout).toMatch(/grace +.*approve .* looks right/);
    }, PATIENCE_MS);
  });

  test('agents prints a table, or JSON for programs', async () => {
    const agents = await answerOf<AgentView[]>(here('agents'));
    expect(agents.map(({ id }) => id).sort()).toEqual(['agent_1', 'agent_2', 'agent_3']);
    const { stdout } = await conclave(here('agents'));
    expect(stdout.split('\n')[0]).toMatch(/^id +state +leads +pid +score/);
    expect(stdout.match(/^agent_\d +alive/gm)).toHaveLength(3);
  });

  test('drain stops assignments to an agent, and resume restores them', async () => {
    expect((await conclave(here('drain', 'agent_3'))).exitCode).toBe(0);
    expect(await answerOf<AgentView[]>(here('agents', '--state', 'draining'))).toMatchObject([
      { id: 'agent_3' },
    ]);
    expect((await conclave(here('resume', 'agent_3'))).exitCode).toBe(0);
    expect(await answerOf<AgentView[]>(here('agents', '--state', 'alive'))).toHaveLength(3);
  });

  test('events prints events live', async () => {
    const events = startConclave(here('events', 'task.>', '--count', '4'));
    await vi.waitFor(() => expect(events.said()).toContain('following task.>'), PATIENCE_MS);
    const seen = await answerOf<OutcomeView>(here('submit', 'echo', '--payload', '5', '--wait'));
    await answerOf(here('submit', 'echo', '--wait'));
    expect(await events.line(/task\.submitted/)).toContain(`${seen.id} {"type":"echo"`);
    expect(await events.line(/task\.completed/)).toContain('"result":5');
    expect((await events.ended).exitCode).toBe(0);
  });

  test('elect raises the term, status shows it, and verify finds the ledger ok', async () => {
    const before = await answerOf<StatusView>(here('status'));
    // `up` owns the server, so its durability is known without an assertion.
    const durability = { word: 'durable', fsync: 'always', fsyncSource: 'started', replicas: 1 };
    expect(before.durability).toMatchObject(durability);
    const elected = await answerOf<{ leader: string; term: number }>(here('elect'));
    expect(elected.term).toBe(before.term + 1);
    expect((await conclave(here('status'))).stdout).toMatch(
      new RegExp(`^leader +${elected.leader}\nterm +${elected.term},`, 'm'),
    );
    expect((await conclave(here('status'))).stdout).toMatch(/^health +(healthy|degraded|unhealthy)$/m);
    const report = await answerOf<HistoryReport>(here('verify'));
    expect(report).toMatchObject({ ok: true, problems: [], doubleOutcomes: 0 });
    expect(report.terms.at(-1)).toMatchObject({ term: elected.term, leader: elected.leader });
    expect((await conclave(here('verify'))).stdout).toMatch(/\nthe ledger is ok\n$/);
    // The leader logs the task that an earlier test has made fail.
    expect(
      fleet()
        .up.said()
        .replace(/^.*a task has failed: .*nowhere cannot be read.*\n/m, ''),
    ).toBe('');
  });

  test('verify fails for a fleet that does not exist', async () => {
    const { exitCode, stdout, stderr } = await conclave(here('verify', '--fleet', 'typo'));
    expect({ exitCode, stdout, stderr }).toEqual({
      stdout: '',
      exitCode: 1,
      stderr: 'conclave: fleet typo has no ledger yet: it has never had a leader\n',
    });
  });

  // This comes last, because its agents stay in the fleet's list.
  test("the sample agents give way to a user's agent", async () => {
    const { servers } = fleet().document;
    const tasks = { echo: () => 'mine' };
    const agent = await joinFleet({ servers, id: 'ada', electable: false, tasks, vote: () => 'reject' });
    onTestFinished(() => agent.leave());
    const echoes = await agent.fleet.submitMany(Array.from({ length: 8 }, () => ({ type: 'echo' })));
    expect(new Set(await Promise.all(echoes.map((each) => each.result())))).toEqual(new Set(['mine']));
    expect(await agent.fleet.propose({ type: 'wipe' })).toMatchObject({ status: 'rejected' });
  });
});

test('`up` reports a killed agent and keeps running', async () => {
  const { up, document } = await startUp(['--agents', '2', '--no-http']);
  const at = ['--servers', document.servers];
  const leader = document.agents.find(({ id }) => id === document.leader);
  process.kill(leader?.pid ?? 0, 'SIGKILL');
  expect(JSON.parse(await up.line(/agent\.ended/))).toMatchObject({ id: document.leader, how: 'SIGKILL' });
  const outcome = await answerOf<OutcomeView>(['submit', 'echo', '--payload', '1', '--wait', ...at]);
  expect(outcome.status).toBe('completed');
  const status = await answerOf<StatusView>(['status', ...at]);
  expect(status.term).toBeGreaterThan(document.term);
  expect(status.leader).not.toBe(document.leader);
});

describe('`up` leaves nothing behind', () => {
  test.each(['SIGINT', 'SIGTERM', 'SIGHUP'] as const)(
    'at %s: no process, no folder, exit code 0',
    async (signal) => {
      // One case is enough to show that the HTTP server stops too.
      const { up, document } = await startUp(
        signal === 'SIGINT' ? ['--agents', '2'] : ['--agents', '1', '--no-http'],
      );
      expect(pidsOf(document).every(isRunning)).toBe(true);
      expect(existsSync(document.server.dir)).toBe(true);
      up.signal(signal);
      expect(await up.ended).toMatchObject({ exitCode: 0, stderr: '' });
      expect(pidsOf(document).filter(isRunning)).toEqual([]);
      expect(existsSync(document.server.dir)).toBe(false);
    },
  );

  test('when it is killed: the agents and the server end by themselves', async () => {
    const { up, document } = await startUp(['--agents', '2', '--no-http']);
    up.signal('SIGKILL');
    await up.ended;
    await untilGone(pidsOf(document));
    await vi.waitFor(() => expect(existsSync(document.server.dir)).toBe(false), PATIENCE_MS);
  });

  test('when it is signalled during startup', async () => {
    const up = startConclave(['up', '--agents', '2', '--log-level', 'info', '--json']);
    await vi.waitFor(() => expect(up.said()).toContain('nats-server started'), PATIENCE_MS);
    up.signal('SIGINT');
    expect((await up.ended).exitCode).toBe(0);
    const started =
      up
        .said()
        .split('\n')
        .find((line) => line.includes('nats-server started')) ?? '';
    const { pid, storeDir } = JSON.parse(started.slice(started.indexOf('{'))) as {
      pid: number;
      storeDir: string;
    };
    expect(isRunning(pid)).toBe(false);
    expect(existsSync(storeDir)).toBe(false);
  });
});

test('`up` gives its agents their configured grace period, and prints it', async () => {
  const port = String(await freePort());
  const up = startConclave([
    'up',
    '--agents',
    '1',
    '--port',
    port,
    '--no-http',
    '--set',
    'settings.leaveGraceMs=2500',
  ]);
  await up.line(/Ctrl-C to stop everything/);
  up.signal('SIGINT');
  expect(await up.ended).toMatchObject({
    exitCode: 0,
    stderr: expect.stringContaining('agents have 2.5 s to finish'),
  });
});

test('with --dir, the fleet resumes its state and the folder is kept', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'conclave-cli-'));
  folders.push(dir);
  const first = await startUp(['--agents', '1', '--no-http', '--dir', dir]);
  const at = ['--servers', first.document.servers];
  const { id } = await answerOf<OutcomeView>(['submit', 'echo', '--payload', '7', '--wait', ...at]);
  const refused = await conclave(['up', '--dir', dir]);
  expect(refused).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('already serves') });
  first.up.signal('SIGINT');
  await first.up.ended;

  const second = await startUp(['--agents', '1', '--no-http', '--dir', dir]);
  expect(second.document.term).toBeGreaterThan(first.document.term);
  const again = ['--servers', second.document.servers];
  expect(await answerOf<OutcomeView>(['task', id, ...again])).toMatchObject({
    status: 'completed',
    result: 7,
  });
  expect(await answerOf<HistoryReport>(['verify', ...again])).toMatchObject({ ok: true });
  second.up.signal('SIGTERM');
  await second.up.ended;
  expect(existsSync(dir)).toBe(true);
});

test('the summary suggests one command, which works as printed, and a port in use gives a clear error', async () => {
  const port = String(await freePort());
  const up = startConclave(['up', '--agents', '1', '--fleet', 'night', '--port', port]);
  await up.line(/Ctrl-C to stop everything/);
  const hints = up.lines.filter((line) => /^ +(conclave|curl|nats|kill) /.test(line));
  expect(hints).toHaveLength(1);
  const words = hints[0]!.trim().replaceAll("'", '').split(' ').slice(1);
  expect(await conclave(words)).toMatchObject({ exitCode: 0, stdout: '"hello"\n' });
  expect(await conclave(['up', '--port', port])).toMatchObject({
    exitCode: 3,
    stderr: `conclave: port ${port} is in use; choose another --port, or none for a free one\n`,
  });
});
