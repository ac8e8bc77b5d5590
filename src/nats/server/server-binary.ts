/**
 * Finds a nats-server on this machine: where infra/scripts/setup-nats-server.sh looks, and then where `conclave up --install`
 * puts one. It installs nothing itself.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { ConclaveError } from '../../domain/base/errors.ts';
import { isAtLeast, isDurableVersion, oldestVersion } from './server-version.ts';

export interface NatsServerBinary {
  /** A path or, when it was found through `PATH`, the bare name: either can be spawned. */
  readonly path: string;
  /** `major.minor.patch`, at least 2.10.0. */
  readonly version: string;
  /** False for releases that may lose an acknowledged entry. Callers should warn about it. */
  readonly isDurable: boolean;
}

/**
 * Returns the first durable server found, or else the first of version 2.10 or newer. If `binary` is given (callers pass
 * `CONCLAVE_NATS_SERVER`), only that one is considered. Throws `NATS_SERVER_MISSING` with a remedy.
 */
export async function findNatsServer(
  options: { binary?: string | undefined } = {},
): Promise<NatsServerBinary> {
  const candidates = options.binary
    ? [options.binary]
    : ['nats-server', '/usr/sbin/nats-server', serverBelow(packageRoot()), userServerPath()];
  let older: NatsServerBinary | undefined;
  for (const path of candidates) {
    const version = await versionOf(path);
    if (version === undefined || !isAtLeast({ version, floor: oldestVersion })) continue;
    if (isDurableVersion(version)) return { path, version, isDurable: true };
    older ??= { path, version, isDurable: false };
  }
  if (older !== undefined) return older;
  const remedy = options.binary
    ? 'Correct that path (CONCLAVE_NATS_SERVER), or leave it out to search the usual places'
    : `Install it with \`conclave up --install\` or \`${manualInstall()}\`, or set CONCLAVE_NATS_SERVER to its path`;
  throw new ConclaveError(
    'NATS_SERVER_MISSING',
    `no nats-server of version ${oldestVersion} or newer was found (looked at ${candidates.join(', ')}). ${remedy}`,
  );
}

/** Where a server is installed for the current user. */
export function userServerPath(): string {
  return serverBelow(homedir());
}

function serverBelow(folder: string): string {
  return join(folder, '.local', 'bin', 'nats-server');
}

/** A shell command that installs a nats-server on this system without administrator rights. */
export function manualInstall(): string {
  if (process.platform === 'darwin') return 'brew install nats-server';
  if (process.platform === 'win32') return 'scoop install nats-server';
  return 'mkdir -p ~/.local/bin && curl -sf https://binaries.nats.dev/nats-io/nats-server/v2@latest | PREFIX=~/.local/bin sh';
}

/** The `major.minor.patch` that a binary reports, or undefined. */
async function versionOf(path: string): Promise<string | undefined> {
  try {
    const { stdout } = await promisify(execFile)(path, ['--version'], { timeout: 10_000 });
    return /^nats-server: v(\d+\.\d+\.\d+)/.exec(stdout)?.[1];
  } catch {
    // Missing, not executable or not a nats-server: the search moves on.
    return undefined;
  }
}

/** The folder of Conclave's package.json, whether this file runs from src/ or from dist/. */
export function packageRoot(): string {
  let folder = moduleFolder();
  while (!existsSync(join(folder, 'package.json')) && folder !== dirname(folder)) folder = dirname(folder);
  return folder;
}

function moduleFolder(): string {
  try {
    return import.meta.dirname;
  } catch {
    // The built package reads `__dirname`, which an ES module bundle lacks. The bundle is the program.
    return dirname(process.argv[1] ?? '.');
  }
}
