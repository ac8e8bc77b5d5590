/**
 * Finds a nats-server on this machine: where infra/scripts/setup-nats-server.sh looks, and then where `conclave up --install`
 * puts one. It installs nothing itself.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { ConclaveError } from '../../domain/model/errors.ts';
import { isAtLeast, isDurableVersion, oldestVersion } from './server-version.ts';

export interface NatsServerBinary {
  /** A path or, when it was found through `PATH`, the bare name: either can be spawned. */
  readonly path: string;
  /** `major.minor.patch`, at least 2.10.0. */
  readonly version: string;
  /** False for releases on which an acknowledged entry may be lost. Warn about it. */
  readonly isDurable: boolean;
}

/**
 * The first durable server, else the first of at least 2.10. With `binary` (where a caller
 * that reads the environment passes `CONCLAVE_NATS_SERVER`) only that one is looked at.
 * Throws `NATS_SERVER_MISSING`, saying what to do.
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

/** `major.minor.patch` of a binary that runs and says so; undefined for anything else. */
async function versionOf(path: string): Promise<string | undefined> {
  try {
    const { stdout } = await promisify(execFile)(path, ['--version'], { timeout: 10_000 });
    return /^nats-server: v(\d+\.\d+\.\d+)/.exec(stdout)?.[1];
  } catch {
    // Not there, not executable, or not a nats-server: all the same to a search.
    return undefined;
  }
}

/** The folder of Conclave's package.json, whether this file runs from src/ or from dist/. */
export function packageRoot(): string {
  let folder = import.meta.dirname;
  while (!existsSync(join(folder, 'package.json')) && folder !== dirname(folder)) folder = dirname(folder);
  return folder;
}
