/** The command's terminal-only features: colours and progress bars. */
import { execa } from 'execa';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { answerOf, conclave, program, withUp } from '../support/command.ts';
import { freePort } from '../support/free-port.ts';
import { PATIENCE_MS } from '../support/until.ts';

/** Runs a command on a terminal of its own; that of util-linux takes the command as an option. */
const hasScript =
  process.platform === 'linux' &&
  (process.env['PATH'] ?? '').split(delimiter).some((folder) => existsSync(join(folder, 'script')));
if (!hasScript)
  process.stdout.write(
    'SKIPPED: no `script` of util-linux on this machine, so there is no terminal to run on\n',
  );

const onTerminal = { NO_COLOR: undefined, FORCE_COLOR: undefined, CI: undefined, TERM: 'xterm' };
/** Replace the shell, because some shells also handle Ctrl-C and exit with their own code. */
const lineOf = (words: readonly string[]): string =>
  `exec ${[process.execPath, program, ...words].map((word) => `'${word}'`).join(' ')}`;
const ESCAPE = '\u001b[';
const BAR = /[█░]{3}/;

describe.skipIf(!hasScript)('on a terminal', () => {
  const fleet = withUp(['--agents', '2', '--no-http']);
  const here = (...words: string[]): string[] => [...words, '--servers', fleet().document.servers];
  const submit = (): string[] => here('submit', 'sleep', '--payload', '{"ms":5}', '--count', '20', '--wait');

  /** Everything that is shown, of both outputs. */
  async function shown(
    words: readonly string[],
    env: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    const options = { env: { ...onTerminal, ...env }, stdin: 'ignore', timeout: PATIENCE_MS } as const;
    return (await execa('script', ['-qec', lineOf(words), '/dev/null'], options)).stdout;
  }

  test('tables are coloured, and a progress bar is shown while waiting for results', async () => {
    expect(await shown(here('agents'))).toContain(`${ESCAPE}1m`);
    expect(await shown(submit())).toMatch(BAR);
  });

  test('NO_COLOR and a dumb terminal disable colours', async () => {
    for (const env of [{ NO_COLOR: '1' }, { TERM: 'dumb' }]) {
      const table = await shown(here('agents'), env);
      expect(table).toContain('agent_1');
      expect(table).not.toContain(ESCAPE);
    }
  });

  test('--json draws nothing', async () => {
    const document = await shown([...submit(), '--json']);
    expect(document).not.toContain(ESCAPE);
    expect(document).not.toMatch(BAR);
  });

  test('up counts the agents that have joined, and Ctrl-C ends it', async () => {
    const port = String(await freePort());
    const up = execa(
      'script',
      ['-qec', lineOf(['up', '--agents', '2', '--port', port, '--no-http']), '/dev/null'],
      {
        env: onTerminal,
        reject: false,
      },
    );
    let said = '';
    let isToldToEnd = false;
    up.stdout.on('data', (data: Buffer) => {
      said += data.toString();
      if (isToldToEnd || !said.includes('Ctrl-C to stop everything.')) return;
      // Once: a second one would end it without order.
      isToldToEnd = true;
      up.stdin.write('\u0003');
    });
    expect((await up).exitCode).toBe(0);
    expect(said).toMatch(/[█░]{3} \d\/2 agents have joined/);
    expect(said).toContain('all agents and the server have stopped');
  });

  test('watch shows the fleet until Ctrl-C, then restores the terminal', async () => {
    const watching = execa('script', ['-qec', lineOf(here('watch')), '/dev/null'], {
      env: onTerminal,
      reject: false,
    });
    let said = '';
    let isToldToEnd = false;
    watching.stdout.on('data', (data: Buffer) => {
      said += data.toString();
      if (isToldToEnd || !/agent_\d leads, term/.test(said)) return;
      isToldToEnd = true;
      watching.stdin.write('\u0003');
    });
    expect((await watching).exitCode).toBe(0);
    expect(said).toContain('completed per minute');
    expect(said).toMatch(/\[\?1049l\s*$/);
  });

  test('an approval typed at the prompt shows the task and asks; a script is not asked', async () => {
    await conclave(here('submit', 'echo', '--target', 'host-7', '--person', 'alice'));
    const { proposals } = await answerOf<{ proposals: { id: string }[] }>(here('proposals'));
    const vote = lineOf(here('vote', proposals[0]!.id, 'approve', '--as', 'alice'));
    const run = (line: string) =>
      execa('script', ['-qec', line, '/dev/null'], { env: onTerminal, reject: false });
    const typed = run(vote);
    typed.stdout.on('data', (data: Buffer) => {
      if (data.includes('[y/N]')) typed.stdin.write('\n');
    });
    expect(await typed).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(/host-7[^]*no vote was cast/),
    });
    expect((await run(`(${vote}); true`)).stdout).toContain('alice votes approve');
  });

  test('without a terminal there are no colours or progress bars', async () => {
    const { stdout } = await conclave(here('agents'), { env: { NO_COLOR: '' } });
    expect(stdout).toContain('agent_1');
    expect(stdout).not.toContain(ESCAPE);
    const { stderr } = await conclave(submit(), { env: { NO_COLOR: '' } });
    expect(stderr).not.toMatch(BAR);
  });
});
