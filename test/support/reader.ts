/** A reader who follows pages of the manual against the installed package. `tutorial.ts` describes how a page is read. */
import { execa } from 'execa';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import { findNatsServer } from '../../src/nats/server/server-binary.ts';
import { root } from './docs.ts';
import { freePort } from './free-port.ts';
import { binary } from './nats-server.ts';
import { packedArchive } from './packed-package.ts';
import { outputPattern, stepsOf, withValues, type TutorialStep } from './tutorial.ts';

/** A command that keeps running. */
interface Terminal {
  readonly script: string;
  /** Waits until the unread output matches, and returns the values of its placeholders. */
  read(output: string): Promise<Values>;
  hasPrintedOrEnded(text: string): boolean;
  interrupt(): Promise<void>;
}

type Values = Record<string, string>;

/** The folder and the environment of a reader's commands. */
export interface Reader {
  readonly cwd: string;
  readonly env: Values;
}

const NODE_WATCH_LINES =
  /^(Restarting|Failed running|Completed running|Change detected|Waiting for graceful|Gracefully restarted).*\n/gm;

/** The manual of a checkout. Whichever that is, its reader installs the working tree. */
export function manualIn(checkout: string) {
  const textOf = (path: string): string => readFileSync(join(checkout, path), 'utf8');
  const pagesAfter = (path: string): string[] => {
    const [, next] = /^\**Next\b.*?([\w-]+\.md)\)/m.exec(textOf(path)) ?? [];
    return next === undefined ? [] : [next, ...pagesAfter(`docs/start/${next}`)];
  };
  const pages = pagesAfter('README.md');
  /** The index offers these after the start path, in the same folder. */
  const furtherPages = textOf('docs/README.md').match(/(?<=^- .*\(start\/)[\w.-]+/gm) ?? [];
  const forReader = async (...paths: string[]): Promise<string> =>
    paths
      .map(textOf)
      .join('\n')
      .replaceAll(/\b3000\b/g, String(await freePort()))
      // An archive installs the same files as the git URL, without building them again.
      .replaceAll('git+file:///path/to/conclave', await packedArchive())
      .replaceAll('/path/to/conclave', root);
  const inOrder = [...pages, ...furtherPages].map((page) => `docs/start/${page}`);
  return {
    textOf,
    pagesAfter,
    pages,
    furtherPages,
    // The guide to web services continues with the same project.
    startPages: () => forReader('README.md', ...inOrder, 'docs/guides/web-service.md'),
    pythonPage: () => forReader('docs/start/python.md'),
  };
}

/** Without `make`, which is for the clone, and without the `nats` command. */
export function readersSteps(text: string): TutorialStep[] {
  return stepsOf(text).filter((step) => step.kind !== 'run' || !/^(make|nats) /.test(step.script));
}

export async function follow(steps: readonly TutorialStep[], reader: Reader): Promise<void> {
  const { cwd, env } = reader;
  const values: Values = {};
  const terminals: Terminal[] = [];
  onTestFinished(async () => {
    for (const terminal of terminals.toReversed()) await terminal.interrupt();
  });
  for (const step of steps) {
    if (step.kind === 'save') writeFileSync(join(cwd, step.file), step.text);
    else if (step.kind === 'insert') {
      const parts = readFileSync(join(cwd, step.file), 'utf8').split(step.above);
      expect(parts, `${step.file} should have one "${step.above}"`).toHaveLength(2);
      writeFileSync(join(cwd, step.file), parts.join(step.text + step.above));
    } else if (step.kind === 'interrupt') await terminals.pop()?.interrupt();
    else if (step.kind === 'look') {
      const terminal = terminals.find(({ script }) => script.includes('watch '));
      if (terminal === undefined) throw new Error('the service is not running');
      Object.assign(values, await terminal.read(step.output));
    } else if (step.keepsRunning) {
      // The commands before the last one end by themselves. An installation among them must not use up the time for the last one's output.
      const lastLine = step.script.trimEnd().lastIndexOf('\n') + 1;
      await execa('bash', ['-ec', step.script.slice(0, lastLine)], { cwd, env, input: '' });
      const terminal = openTerminal(step.script.slice(lastLine), reader);
      terminals.push(terminal);
      const ready = startsFleet(step.script) ? '…\nPress Ctrl-C to stop everything.\n' : '…\n';
      Object.assign(values, await terminal.read(step.output ?? ready));
    } else Object.assign(values, await run(withValues(step.script, values), step.output ?? '…\n', reader));
  }
}

async function run(script: string, output: string, { cwd, env }: Reader): Promise<Values> {
  const pattern = outputPattern(output);
  const message = `${script}should print:\n${output}`;
  let printed = '';
  const once = async () =>
    (printed = `${(await execa('bash', ['-ec', script], { cwd, env, input: '' })).stdout}\n`);
  // A reader who looks too early looks again.
  if (/^(?:npx conclave (?:task|explain)|curl) \S+\n$/.test(script))
    await expect.poll(once, { message }).toMatch(pattern);
  else expect(await once(), message).toMatch(pattern);
  return { ...pattern.exec(printed)?.groups };
}

export function openTerminal(script: string, { cwd, env }: Reader): Terminal {
  const running = execa('bash', ['-ec', script], {
    cwd,
    env,
    stdin: 'ignore',
    detached: true,
    reject: false,
  });
  const hasEnded = () =>
    running.nodeChildProcess.exitCode !== null || running.nodeChildProcess.signalCode !== null;
  let unread = '';
  // `node --watch` clears the screen when it restarts.
  running.stdout.on('data', (data: Buffer) => {
    unread = (unread + stripVTControlCharacters(data.toString())).replaceAll(NODE_WATCH_LINES, '');
  });
  return {
    script,
    async read(output) {
      const pattern = outputPattern(output);
      const message = `${script}should print:\n${output}`;
      await expect.poll(() => hasEnded() || pattern.test(unread) || unread, { message }).toBe(true);
      if (hasEnded()) throw new Error(`${script}has ended: ${(await running).stderr}`);
      const values = { ...pattern.exec(unread)?.groups };
      unread = '';
      return values;
    },
    hasPrintedOrEnded: (text) => unread.includes(text) || hasEnded(),
    async interrupt() {
      // As a terminal does, to the whole process group.
      if (!hasEnded()) process.kill(-Number(running.pid), 'SIGINT');
      await running;
    },
  };
}

/** Only the ports and the server's binary differ from a reader's machine. */
export async function newReader(): Promise<Reader> {
  const cwd = mkdtempSync(join(tmpdir(), 'conclave-reader-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const port = await freePort();
  const env = {
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
    XDG_CONFIG_HOME: join(cwd, 'no-such-folder'),
    NO_COLOR: '1',
    NATS_URL: `nats://127.0.0.1:${port}`,
    CONCLAVE_UP_PORT: String(port),
    CONCLAVE_HTTP_PORT: String(await freePort()),
    CONCLAVE_NATS_SERVER: (await findNatsServer({ binary })).path,
  };
  return { cwd, env };
}

/** Node runs a file without checking its types. */
export async function checkTypes(cwd: string): Promise<void> {
  const files = readdirSync(cwd).filter((name) => name.endsWith('.mts'));
  expect(await typeErrors(cwd, files)).toEqual([]);
}

/** The compiler's messages about these files. `further` has options beside the usual strict ones. */
export async function typeErrors(
  cwd: string,
  files: readonly string[],
  further: object = {},
): Promise<string[]> {
  const compilerOptions = {
    ...further,
    strict: true,
    noEmit: true,
    allowImportingTsExtensions: true,
    skipLibCheck: true,
    module: 'nodenext',
    types: ['node'],
    typeRoots: [join(root, 'node_modules/@types')],
  };
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
  const tsc = join(root, 'node_modules/typescript-native/bin/tsc');
  const { failed, stdout, message } = await execa(tsc, ['--pretty', 'false'], { cwd, reject: false });
  if (!failed) return [];
  // A message continues on indented lines.
  return stdout === '' ? [String(message)] : stdout.split(/\n(?! )/);
}

function startsFleet(script: string): boolean {
  return script.includes('conclave up');
}
