/** Programs that have joined a fleet and are told to end: real processes, real signals, and a real nats-server. */
import { execa } from 'execa';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { connectFleet, joinFleet, type Fleet } from '../../src/index.ts';
import { startPrivateServer, type PrivateServer } from '../../src/nats/server/private-server.ts';
import { SAME_PRESS_MS } from '../../src/sdk/agent/signals.ts';
import { answerOf, isRunning, startConclave, startUp } from '../support/command.ts';
import { binary, withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { temporaryFolder } from '../support/lost-ledger.ts';

const program = fileURLToPath(new URL('../support/ending-program.mjs', import.meta.url));
const server = withServer();
let fleets = 0;

/** Longer than any test. */
const NEVER_MS = 600_000;
/** Nine agents, three to a process. */
const trios = Array.from({ length: 3 }, (_, i) => ['a', 'b', 'c'].map((each) => `${each}${i}`));
/** The number of agents with a handler that never stops. */
const BUSY = 3;
/** Makes a program the first process of its own, whom no signal ends that it does not listen to. */
const alone = ['unshare', '--user', '--map-root-user', '--pid', '--fork', '--kill-child', '--mount-proc'];
const canBeFirst = await execa(alone[0] ?? '', [...alone.slice(1), 'true']).then(
  () => true,
  () => false,
);

/** After this a signal is a second one, and not the first once more. */
const pressIsOver = (): Promise<void> => delay(2 * SAME_PRESS_MS);

interface Program {
  readonly pid: number;
  readonly fleet: string;
  /** What it has printed. */
  readonly lines: readonly string[];
  readonly ended: Promise<{ exitCode: number | null; signal: string | null; stderr: string }>;
  says(line: string | RegExp): Promise<string>;
  kill(signal: NodeJS.Signals): void;
}

const running = new Set<Program>();
const clients = new Set<Fleet>();
const servers = new Set<PrivateServer>();
afterEach(async () => {
  for (const each of running) each.kill('SIGKILL');
  await Promise.all([...running].map(({ ended }) => ended));
  await Promise.all([...clients].map((client) => client.close()));
  await Promise.all([...servers].map((each) => each.stop()));
  for (const each of [running, clients, servers]) each.clear();
});

function start(options: object = {}, within: readonly string[] = []): Program {
  fleets += 1;
  const given = { servers: server().url, fleet: `ending_${fleets}`, ...options };
  const [file, ...words] = [...within, process.execPath, program, JSON.stringify(given)];
  const child = execa(file, words, {
    env: { NODE_EXTRA_CA_CERTS: undefined },
    reject: false,
    buffer: { stdout: false },
    forceKillAfterDelay: false,
  });
  const lines: string[] = [];
  child.stdout.on('data', (data: Buffer) => {
    lines.push(...data.toString().trim().split('\n'));
    child.nodeChildProcess.emit('said');
  });
  const ended = child.then(({ exitCode = null, signal = null, stderr }) => ({ exitCode, signal, stderr }));
  const started: Program = {
    pid: child.pid ?? 0,
    fleet: given.fleet,
    lines,
    ended,
    says: async (wanted) => {
      for (;;) {
        const found = lines.find((line) =>
          typeof wanted === 'string' ? line === wanted : wanted.test(line),
        );
        if (found !== undefined) return found;
        const end = await Promise.race([once(child.nodeChildProcess, 'said').then(() => null), ended]);
        if (end !== null)
          throw new Error(`it ended before it said ${String(wanted)}: ${JSON.stringify(end)}`);
      }
    },
    kill: (signal) => void child.kill(signal),
  };
  running.add(started);
  return started;
}

function childrenOf(pid: number): number[] {
  const pids = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8');
  return pids
    .split(' ')
    .filter((each) => each !== '')
    .map(Number);
}

async function client(fleet: string): Promise<Fleet> {
  const connected = await connectFleet({ servers: server().url, fleet });
  clients.add(connected);
  return connected;
}

describe('a program with an open port that joined a fleet', () => {
  test.each(['SIGTERM', 'SIGINT', 'SIGHUP'] as const)(
    'leaves on %s and exits by that signal, and the fleet shows it as left',
    async (signal) => {
      const fleet = `ending_${(fleets += 1)}`;
      const stays = await joinFleet({ servers: server().url, fleet, id: 'stays', handleSignals: false });
      onTestFinished(() => stays.leave());
      const ends = start({ fleet });
      await ends.says('joined');
      ends.kill(signal);
      expect(await ends.ended).toEqual({ exitCode: null, signal, stderr: '' });
      expect(await stays.fleet.agent('ada')).toMatchObject({ state: 'left' });
    },
  );

  test('ends when the last of its agents has left', async () => {
    const both = start({ ids: ['ada', 'bob'] });
    await both.says('joined');
    both.kill('SIGTERM');
    expect(await both.ended).toMatchObject({ signal: 'SIGTERM' });
    expect(both.lines.slice(-2).sort()).toEqual(['left ada', 'left bob']);
  });

  test('exits silently on a signal, even while waiting to join', async () => {
    const waits = start({ electable: false });
    await waits.says('may be told to leave');
    waits.kill('SIGINT');
    expect(await waits.ended).toEqual({ exitCode: null, signal: 'SIGINT', stderr: '' });
  });

  test('ends at once at a second signal', async () => {
    const busy = start({ settings: { leaveGraceMs: NEVER_MS } });
    const fleet = await client(busy.fleet);
    await busy.says('joined');
    await fleet.submit({ type: 'hang' });
    await busy.says('hangs');
    busy.kill('SIGINT');
    await vi.waitFor(
      async () => expect(await fleet.agent('ada')).toMatchObject({ state: 'draining' }),
      PATIENCE_MS,
    );
    await pressIsOver();
    busy.kill('SIGINT');
    expect(await busy.ended).toMatchObject({ signal: 'SIGINT' });
    expect(busy.lines).not.toContain('left ada');
  });

  test('keeps running after its agent has left, and restores the default signal behaviour', async () => {
    const alone = start({ ways: ['leaves'] });
    await alone.says('listeners 0');
    await alone.says('joined');
    alone.kill('SIGTERM');
    expect(await alone.ended).toMatchObject({ signal: 'SIGTERM' });
  });

  test('keeps the default signal behaviour if it disables signal handling', async () => {
    const plain = start({ handleSignals: false });
    await plain.says('joined');
    plain.kill('SIGTERM');
    expect(await plain.ended).toMatchObject({ signal: 'SIGTERM' });
    expect(plain.lines).not.toContain('left ada');
  });

  test.skipIf(!canBeFirst)('also exits as PID 1 of a container', async () => {
    const first = start({}, alone);
    await first.says('joined');
    process.kill(childrenOf(first.pid)[0] ?? 0, 'SIGTERM');
    expect(await first.ended).toMatchObject({ exitCode: 143 });
  });
});

describe('a program with its own signal listener', () => {
  test('controls its own exit after its agent has left', async () => {
    const own = start({ ways: ['listens'] });
    await own.says('joined');
    own.kill('SIGTERM');
    expect(await own.ended).toMatchObject({ exitCode: 7 });
    expect(own.lines.slice(-2)).toEqual(['hears', 'left ada']);
  });

  test('that re-raises the signal after cleanup exits after its agent has left', async () => {
    const framework = start({ ways: ['raises'] });
    await framework.says('joined');
    framework.kill('SIGTERM');
    expect(await framework.ended).toMatchObject({ signal: 'SIGTERM' });
    expect(framework.lines.slice(-2)).toEqual(['hears', 'left ada']);
  });

  test('for SIGHUP keeps running, and so does its agent', async () => {
    const daemon = start({ ways: ['reloads'] });
    await daemon.says('joined');
    daemon.kill('SIGHUP');
    await daemon.says('reloads');
    const fleet = await client(daemon.fleet);
    expect(await fleet.agent('ada')).toMatchObject({ state: 'alive' });
    daemon.kill('SIGTERM');
    expect(await daemon.ended).toMatchObject({ signal: 'SIGTERM' });
  });

  test('from a cleanup library exits by the signal', async () => {
    const tidy = start({ settings: { leaveGraceMs: 1_000 } });
    const fleet = await client(tidy.fleet);
    await tidy.says('joined');
    await fleet.submit({ type: 'run' });
    const pid = Number((await tidy.says(/^runs /)).slice('runs '.length));
    tidy.kill('SIGTERM');
    expect(await tidy.ended).toMatchObject({ signal: 'SIGTERM' });
    await vi.waitFor(() => expect(isRunning(pid)).toBe(false), PATIENCE_MS);
  });
});

describe('a fleet whose broker', () => {
  const settings = { leaveGraceMs: 2_000 };

  async function fleetOn(broker: PrivateServer): Promise<Program[]> {
    const fleet = `together_${(fleets += 1)}`;
    const programs = trios.map((ids) => start({ servers: broker.url, fleet, ids, settings }));
    await Promise.all(programs.map((each) => each.says('joined')));
    const own = await connectFleet({ servers: broker.url, fleet });
    clients.add(own);
    await own.submitMany(Array.from({ length: BUSY }, () => ({ type: 'hang' })));
    await vi.waitFor(() => {
      expect(programs.flatMap(({ lines }) => lines).filter((line) => line === 'hangs')).toHaveLength(BUSY);
    }, PATIENCE_MS);
    return programs;
  }

  // None of them ever ended: that they do is the assertion, and the simulated clock shows when.
  test.each(['SIGTERM', 'SIGSTOP'] as const)('gets %s at the same time shuts down', async (signal) => {
    const broker = await startPrivateServer({ binary });
    servers.add(broker);
    const programs = await fleetOn(broker);
    const struck = broker.kill(signal);
    for (const each of programs) each.kill('SIGTERM');
    const ends = await Promise.all(programs.map(({ ended }) => ended));
    expect(ends.map((end) => end.signal)).toEqual(trios.map(() => 'SIGTERM'));
    await struck;
  });
});

test('a program that its leaving agent aborts has time to clean up', async () => {
  const folder = temporaryFolder();
  const script = `trap 'sleep 1; touch ${folder}/cleaned; exit' TERM; touch ${folder}/started; while :; do sleep 1; done`;
  writeFileSync(`${folder}/nap.sh`, script);
  const at = ['--servers', server().url, '--fleet', `ending_${(fleets += 1)}`];
  const hasty = ['--set', 'settings.leaveGraceMs=400'];
  const agent = startConclave(['agent', '--id', 'ada', '--run', `nap=sh ${folder}/nap.sh`, ...hasty, ...at]);
  await agent.line(/ada has joined/);
  await answerOf(['submit', 'nap', ...at]);
  await vi.waitFor(() => expect(existsSync(`${folder}/started`)).toBe(true), PATIENCE_MS);
  agent.signal('SIGTERM');
  expect([(await agent.ended).exitCode, existsSync(`${folder}/cleaned`)]).toEqual([0, true]);
});

describe('a second signal ends a command at once', () => {
  const patient = ['--set', `settings.leaveGraceMs=${NEVER_MS}`];

  test('an agent, and its programs with it', async () => {
    const at = ['--servers', server().url, '--fleet', `ending_${(fleets += 1)}`];
    const agent = startConclave(['agent', '--id', 'ada', '--run', 'nap=sleep 600', ...patient, ...at]);
    await agent.line(/ada has joined/);
    await answerOf(['submit', 'nap', ...at]);
    const program = await vi.waitFor(() => {
      const [pid] = childrenOf(agent.pid);
      if (pid === undefined) throw new Error('it has started none');
      return pid;
    }, PATIENCE_MS);
    agent.signal('SIGINT');
    await vi.waitFor(async () => {
      expect(await answerOf(['agents', ...at])).toMatchObject([{ state: 'draining' }]);
    }, PATIENCE_MS);
    await pressIsOver();
    agent.signal('SIGINT');
    expect((await agent.ended).exitCode).toBe(130);
    await vi.waitFor(() => expect(isRunning(program)).toBe(false), PATIENCE_MS);
  });

  test('a local fleet, with its agents and its server', async () => {
    const { up, document } = await startUp(['--agents', '1', ...patient]);
    const at = ['--servers', document.servers];
    await answerOf(['submit', 'sleep', '--payload', `{"ms":${NEVER_MS}}`, ...at]);
    // An agent that has not started the task hands it back, and leaves at once.
    await expect.poll(() => answerOf(['tasks', ...at])).toMatchObject({ tasks: [{ status: 'running' }] });
    up.signal('SIGINT');
    await vi.waitFor(async () => {
      expect(await answerOf(['agents', ...at]), up.said()).toMatchObject([{ state: 'draining' }]);
    }, PATIENCE_MS);
    await pressIsOver();
    up.signal('SIGINT');
    expect((await up.ended).exitCode).toBe(130);
    const pids = [document.server.pid, ...document.agents.map(({ pid }) => pid)];
    await vi.waitFor(() => expect(pids.filter(isRunning)).toEqual([]), PATIENCE_MS);
    expect(existsSync(document.server.dir)).toBe(false);
  });
});
