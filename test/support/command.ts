/**
 * The command `conclave` as its users run it: the built program in another process. Long-running commands are ended at the end of
 * the test that started them.
 */
import { execa } from 'execa';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { afterAll, beforeAll } from 'vitest';
import { cleanUp } from './clean-up.ts';
import { CommandHosts, type Ended } from './command-hosts.ts';
import { freePort } from './free-port.ts';
import { PATIENCE_MS } from './until.ts';

export type { Ended };

/** `CONCLAVE_TEST_COMMAND` overrides the build of `make build`. */
export const program =
  process.env['CONCLAVE_TEST_COMMAND'] ?? join(import.meta.dirname, '../../dist/lib/command.cjs');
if (!existsSync(program)) throw new Error(`${program} is missing: run \`make build\` before these tests`);

/** A clean environment. */
const env = {
  NO_COLOR: '1',
  CI: undefined,
  FORCE_COLOR: undefined,
  NODE_EXTRA_CA_CERTS: undefined,
  // Ignore the user's own configuration.
  XDG_CONFIG_HOME: join(import.meta.dirname, 'no-such-folder'),
  ...Object.fromEntries(
    Object.keys(process.env)
      .filter((name) => /^(NATS|CONCLAVE)_(?!TEST_|NATS_SERVER$)/.test(name))
      .map((name) => [name, undefined]),
  ),
};
const options = {
  env,
  reject: false,
  stripFinalNewline: false,

  timeout: PATIENCE_MS,
  killSignal: 'SIGKILL',
} as const;

const hosts = new CommandHosts(program, { ...process.env, ...env });

/** A command's environment. Default: no variables, in the tests' folder. */
export interface Dependencies {
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  /** The command of another release. */
  readonly program?: string;
}

interface Given extends Dependencies {
  readonly input?: string | Uint8Array | Readable;
}

/** A process that is reused has no input, keeps the modules that it has loaded, and has read Node's own variables already. */
function needsNewProcess(words: readonly string[], given: Given): boolean {
  return (
    (given.input ?? '') !== '' ||
    given.program !== undefined ||
    words.includes('--module') ||
    Object.keys(given.env ?? {}).some((name) => /^(NODE_.*|TZ|LANG|LC_.*)$/.test(name))
  );
}

/** Runs it to its end. */
export async function conclave(words: readonly string[], given: Given = {}): Promise<Ended> {
  if (!needsNewProcess(words, given))
    return hosts.run({
      words,
      env: { ...process.env, ...env, ...given.env },
      cwd: given.cwd ?? process.cwd(),
    });
  const child = execa(process.execPath, [given.program ?? program, ...words], {
    ...options,
    input: given.input ?? '',
    env: { ...env, ...given.env },
    ...(given.cwd === undefined ? {} : { cwd: given.cwd }),
  });
  const { exitCode = -1, stdout, stderr } = await child;
  return { exitCode, stdout, stderr };
}

/** Runs it with --json; the answer is parsed. Throws unless the exit code is 0. */
export async function answerOf<T>(words: readonly string[]): Promise<T> {
  const { exitCode, stdout, stderr } = await conclave([...words, '--json']);
  if (exitCode !== 0) throw new Error(`conclave ${words.join(' ')} ended with ${exitCode}: ${stderr}`);
  return JSON.parse(stdout) as T;
}

export interface Running {
  readonly pid: number;
  /** What it has printed, line by line. */
  readonly lines: readonly string[];
  /** Its standard error so far. */
  said(): string;
  /** Waits for the first matching line, including those already printed. */
  line(pattern: RegExp): Promise<string>;
  signal(signal: NodeJS.Signals): void;
  readonly ended: Promise<Ended>;
}

/** Starts a long-running command. Call it inside a test. */
export function startConclave(words: readonly string[], given: Dependencies = {}): Running {
  const started = launch(words, given);
  cleanUp(async () => {
    started.signal('SIGKILL');
    await started.ended;
  });
  return started;
}

function launch(words: readonly string[], given: Dependencies = {}): Running {
  const child = execa(process.execPath, [given.program ?? program, ...words], {
    ...options,
    timeout: 0,
    env: { ...env, ...given.env },
    ...(given.cwd === undefined ? {} : { cwd: given.cwd }),
  });
  const lines: string[] = [];
  const waiting = new Set<() => void>();
  let said = '';
  createInterface({ input: child.stdout }).on('line', (line) => {
    lines.push(line);
    for (const look of waiting) look();
  });
  child.stderr.on('data', (data: Buffer) => {
    said += data.toString();
  });
  const ended = child.then(({ exitCode = -1, stdout, stderr }) => ({ exitCode, stdout, stderr }));
  return {
    pid: child.pid ?? 0,
    lines,
    said: () => said,
    line: (pattern) =>
      new Promise((resolve, reject) => {
        const look = (): void => {
          const found = lines.find((line) => pattern.test(line));
          if (found === undefined) return;
          waiting.delete(look);
          resolve(found);
        };
        waiting.add(look);
        look();
        void ended.then(({ exitCode }) => {
          reject(new Error(`it ended with ${exitCode} before it printed ${String(pattern)}: ${said}`));
        });
      }),
    signal: (signal) => void child.kill(signal),
    ended,
  };
}

export interface UpDocument {
  readonly servers: string;
  readonly leader: string;
  readonly term: number;
  /** The URL of the console and the API. */
  readonly http: string;
  readonly agents: readonly { readonly id: string; readonly pid: number }[];
  readonly server: { readonly pid: number; readonly dir: string };
}

/** A fleet on a port that nobody else uses, inside a test. Resolves when it runs. */
export async function startUp(
  words: readonly string[] = [],
  start = startConclave,
): Promise<{ up: Running; document: UpDocument }> {
  const up = start(['up', '--json', '--port', String(await freePort()), ...words]);
  return { up, document: JSON.parse(await up.line(/"kind":"up"/)) as UpDocument };
}

/** A fleet for all tests of a describe; the returned function gives it, inside tests only. */
export function withUp(
  words: readonly string[],
): () => { readonly up: Running; readonly document: UpDocument } {
  let fleet: { readonly up: Running; readonly document: UpDocument } | undefined;
  beforeAll(async () => {
    fleet = await startUp(words, launch);
  });
  afterAll(async () => {
    fleet?.up.signal('SIGTERM');
    await fleet?.up.ended;
  });
  return () => {
    if (fleet === undefined) throw new Error('withUp(): the fleet runs inside tests only');
    return fleet;
  };
}

/** False for a zombie process too. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
  } catch {
    return false;
  }
  try {
    return !/^\d+ \(.*\) Z/.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    // No /proc on this system, or just gone.
    return !existsSync('/proc/self/stat');
  }
}
