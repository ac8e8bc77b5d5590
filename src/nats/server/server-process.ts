/**
 * Runs a single nats-server with JetStream as a child process. It listens on 127.0.0.1 only, has its own folder, and ends with
 * this process, however this process ends.
 *
 * This module owns the server's process, its configuration and, if temporary, its folder. It speaks no NATS beyond reading the
 * INFO greeting.
 *
 * Two servers must never share a folder: JetStream does not lock it, and they would overwrite the ledger. When `start` and
 * `restart` resolve, clients can connect and JetStream has recovered its streams.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import type { FsyncPolicy } from '../../domain/health/durability.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { makeFolder } from './make-folder.ts';
import { findNatsServer } from './server-binary.ts';
import { recommendedVersions } from './server-version.ts';

const host = '127.0.0.1';
const logLinesKept = 40;
const lastWordsMax = 5;
const stopPatienceMs = 5_000;

export interface PrivateServerOptions {
  /** The nats-server to run; the caller passes `CONCLAVE_NATS_SERVER` here. Default: searched for. */
  readonly binary?: string | undefined;
  /** Default: a free port, chosen by the server and kept across restarts. */
  readonly port?: number | undefined;
  /** A folder that you pass is kept on stop. Default: a new temporary folder, removed on stop or when this process ends. */
  readonly storeDir?: string | undefined;
  /** True (default): fsync before every acknowledgement. False is faster and may lose acknowledged entries. */
  readonly syncAlways?: boolean | undefined;
  /**
   * If true, user `system` with password `system` may run `nats server …`, and all other clients must connect without
   * credentials. If false (default), any credentials are accepted.
   */
  readonly hasSystemUser?: boolean | undefined;
  /** JetStream's disk limit. Each fleet reserves 2 GiB, however little it uses. Default 1 PiB, in effect the size of the disk. */
  readonly fileStoreBytesMax?: number | undefined;
  /** How long a start may take, recovery of the store included. Default 30 s. */
  readonly startTimeoutMs?: number | undefined;
  /** Receives a line for each start and stop, and the warning about an old server version. */
  readonly log?: Readonly<Record<'info' | 'warn', (fields: object, message: string) => void>> | undefined;
}

/** An unexpected exit of the server. */
export interface ServerDeath {
  readonly pid: number;
  /** `SIGKILL` or `exit code 1`. */
  readonly how: string;
  /** The last lines of the server's log. */
  readonly lastWords: readonly string[];
}

export interface PrivateServer {
  readonly url: string;
  readonly port: number;
  readonly storeDir: string;
  /** Process id of the running server, or of the last one that ran. `restart` changes it. */
  readonly pid: number;
  readonly version: string;
  /** The fsync policy that the server was configured with. */
  readonly fsync: FsyncPolicy;
  /** Stops the server and removes its folder if that is temporary. Idempotent. */
  stop(): Promise<void>;
  /** Sends a signal; unless it is SIGSTOP or SIGCONT, resolves when the process has ended. */
  kill(signal: NodeJS.Signals): Promise<void>;
  /** Starts it again on the same port and folder, ending it first if it still runs. */
  restart(): Promise<void>;
  /** Sets the listener for unexpected exits, replacing any previous one. */
  onDeath(listen: (death: ServerDeath) => void): void;
}

/** Does the work of `startPrivateServer`. `named` is the nats-server to run, if the caller has named one. */
export async function startServerProcess(
  named: string | undefined,
  options: PrivateServerOptions & Pick<RunOptions, 'serverName'>,
): Promise<PrivateServer> {
  const binary = await findNatsServer({ binary: named });
  if (!binary.isDurable) {
    const { path, version } = binary;
    options.log?.warn(
      { path, version },
      `this nats-server may lose acknowledged entries: use ${recommendedVersions}`,
    );
  }
  const isTemporary = options.storeDir === undefined;
  const storeDir = resolve(options.storeDir ?? mkdtempSync(join(tmpdir(), 'conclave-nats-')));
  const removeStore = (): void => {
    if (isTemporary) rmSync(storeDir, { recursive: true, force: true });
  };
  let told: (death: ServerDeath) => void = () => undefined;
  /** Processes that are being stopped on purpose. */
  const dismissed = new WeakSet<ChildProcess>();
  const dismiss = (child: ChildProcess): Promise<void> => {
    dismissed.add(child);
    return end(child);
  };
  const start = async (port: number): Promise<RunningServer> => {
    const running = await run({ ...options, binary: binary.path, port, storeDir, isTemporary });
    const { child, pid, lines } = running;
    child.once('exit', (code, signal) => {
      const how = signal ?? `exit code ${String(code)}`;
      if (!dismissed.has(child)) told({ pid, how, lastWords: lines.slice(-lastWordsMax) });
    });
    options.log?.info(
      { pid: running.pid, port: running.port, version: running.version, storeDir },
      'nats-server started',
    );
    return running;
  };

  // -1 lets the server choose a free port, which avoids a race for the port.
  let running = await start(options.port ?? -1).catch((error: unknown) => {
    removeStore();
    throw error;
  });
  // The watchdog kills the server only after this process has exited; this handler kills it first.
  const endWithProcess = (): void => {
    running.child.kill('SIGKILL');
    removeStore();
  };
  process.once('exit', endWithProcess);
  const { port, version } = running;

  return {
    url: `nats://${host}:${port}`,
    port,
    storeDir,
    version,
    fsync: options.syncAlways === false ? 'lazy' : 'always',
    get pid() {
      return running.pid;
    },
    async stop() {
      await dismiss(running.child);
      process.off('exit', endWithProcess);
      removeStore();
      options.log?.info({ pid: running.pid, port }, 'nats-server stopped');
    },
    async kill(signal) {
      if (hasEnded(running.child)) return;
      const exit = once(running.child, 'exit');
      running.child.kill(signal);
      if (signal !== 'SIGSTOP' && signal !== 'SIGCONT') await exit;
    },
    async restart() {
      await dismiss(running.child);
      running = await start(port);
    },
    onDeath(listen) {
      told = listen;
    },
  };
}

interface RunningServer {
  readonly child: ChildProcess;
  readonly pid: number;
  readonly port: number;
  readonly version: string;
  /** The last lines of the server's log, updated as it runs. */
  readonly lines: readonly string[];
}

interface RunOptions extends PrivateServerOptions {
  readonly serverName?: string;
  readonly binary: string;
  readonly port: number;
  readonly storeDir: string;
  readonly isTemporary: boolean;
}

async function run(options: RunOptions): Promise<RunningServer> {
  makeFolder(options.storeDir);
  const pidFile = join(options.storeDir, 'nats-server.pid');
  const configFile = join(options.storeDir, 'nats-server.conf');
  refuseSecondServer({ storeDir: options.storeDir, pidFile, configFile });
  writeFileSync(configFile, configOf(options, pidFile));

  // A separate process group keeps Ctrl-C from reaching the server, so agents can leave before it stops.
  const child = spawn(options.binary, ['-c', configFile], {
    stdio: ['ignore', 'ignore', 'pipe'],
    detached: true,
  });
  const lines: string[] = [];
  try {
    endWithUs(child, options.isTemporary ? options.storeDir : '');
    const port = await untilReady(child, lines, options.startTimeoutMs ?? 30_000);
    const greeting = await greetingOf(port);
    if (!greeting.jetstream) throw new Error('JetStream is not enabled');
    return { child, pid: child.pid ?? 0, port, version: greeting.version, lines };
  } catch (error) {
    await end(child);
    const reason = errorMessage(error);
    throw failed(
      `nats-server did not start: ${reason}. Its last output:\n${lines.join('\n') || '(none)'}`,
      error,
    );
  }
}

/** A server with accounts rejects anonymous clients unless `no_auth_user` maps them to a user. */
const systemUser = [
  'authorization { users: [{ user: anybody, password: anybody }] }',
  'no_auth_user: anybody',
  'accounts { $SYS { users: [{ user: system, password: system }] } }',
];

function configOf(options: RunOptions, pidFile: string): string {
  const lines = [
    '# Written by Conclave at every start; changes here are lost.',
    `listen: ${JSON.stringify(`${host}:${options.port}`)}`,
    ...(options.serverName === undefined ? [] : [`server_name: ${options.serverName}`]),
    `pid_file: ${JSON.stringify(pidFile)}`,
    'jetstream {',
    `  store_dir: ${JSON.stringify(options.storeDir)}`,
    '  max_memory_store: 64MB',
    `  max_file_store: ${options.fileStoreBytesMax ?? 1024 ** 5}`,
    ...(options.syncAlways === false ? [] : ['  sync_interval: always']),
    '}',
    ...(options.hasSystemUser === true ? systemUser : []),
  ];
  return `${lines.join('\n')}\n`;
}

/** Throws if another server is using the folder. A stale or reused pid in the pid file is ignored. */
function refuseSecondServer(paths: { storeDir: string; pidFile: string; configFile: string }): void {
  const pid = Number(textOf(paths.pidFile) ?? '');
  if (!(pid > 0) || !isAlive(pid)) return;
  // Where /proc exists, the command line distinguishes a server on this folder from a process that reused the pid.
  const command = textOf(`/proc/${pid}/cmdline`);
  if (command !== undefined && !command.includes(paths.configFile)) return;
  throw failed(
    `A nats-server (process ${pid}) already serves ${paths.storeDir}. Stop it, or use another folder.`,
  );
}

function textOf(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    // An unreadable file counts as missing.
    return undefined;
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/**
 * Resolves with the port once the server logs that it is ready. Keeps draining the log, since a full pipe would block the
 * server, and stores the last lines in `lines`.
 */
function untilReady(child: ChildProcess, lines: string[], timeoutMs: number): Promise<number> {
  return new Promise((ready, fail) => {
    const timer = setTimeout(() => fail(new Error(`not ready within ${timeoutMs} ms`)), timeoutMs);
    const settle = (done: () => void): void => {
      clearTimeout(timer);
      done();
    };
    let port = 0;
    child.once('error', (error) => settle(() => fail(error)));
    child.once('exit', (code, signal) => {
      settle(() => fail(new Error(`it ended with ${signal ?? `code ${String(code)}`}`)));
    });
    if (child.stderr === null) return;
    createInterface({ input: child.stderr }).on('line', (line) => {
      if (lines.push(line) > logLinesKept) lines.shift();
      port = Number(/Listening for client connections on \S+:(\d+)/.exec(line)?.[1] ?? port);
      if (line.endsWith('Server is ready') && port > 0) settle(() => ready(port));
    });
  });
}

/** The INFO line with which a server greets every connection. */
async function greetingOf(port: number): Promise<{ version: string; jetstream: boolean }> {
  const socket = connect({ host, port });
  socket.setTimeout(stopPatienceMs, () => socket.destroy(new Error('no greeting from the server')));
  try {
    for await (const line of createInterface({ input: socket })) {
      const info = JSON.parse(line.replace(/^INFO /, '')) as { version: string; jetstream?: boolean };
      return { version: info.version, jetstream: info.jetstream === true };
    }
    throw new Error('no greeting from the server');
  } finally {
    socket.destroy();
  }
}

/**
 * Starts a watchdog for the case that this process is killed and cannot clean up. It is a shell that waits for EOF on its
 * stdin, which comes when this process exits, then kills the server and removes the temporary folder.
 */
function endWithUs(child: ChildProcess, folderToRemove: string): void {
  if (child.pid === undefined) return;
  const script = 'read -r _; kill -9 "$1"; [ -n "$2" ] && rm -rf "$2"';
  const args = ['-c', script, 'conclave-watchdog', String(child.pid), folderToRemove];
  const watchdog = spawn('/bin/sh', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  watchdog.unref();
  // Without a shell the server still works, but has no watchdog.
  watchdog.on('error', () => undefined);
  child.once('exit', () => watchdog.kill('SIGKILL'));
}

function hasEnded(child: ChildProcess): boolean {
  return child.pid === undefined || child.exitCode !== null || child.signalCode !== null;
}

/** Stops a server gracefully, even one suspended by SIGSTOP, and kills it if that takes too long. */
async function end(child: ChildProcess): Promise<void> {
  if (hasEnded(child)) return;
  const exit = once(child, 'exit');
  child.kill('SIGTERM');
  child.kill('SIGCONT');
  const force = setTimeout(() => child.kill('SIGKILL'), stopPatienceMs);
  await exit;
  clearTimeout(force);
}

function failed(message: string, cause?: unknown): ConclaveError {
  return new ConclaveError('NATS_SERVER_FAILED', message, { cause });
}
