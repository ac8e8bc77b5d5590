/** Installs a nats-server for this user when `conclave up` finds none, with the script that `make setup` runs. */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ConclaveError } from '../../domain/base/errors.ts';
import {
  findNatsServer,
  manualInstall,
  packageRoot,
  userServerPath,
} from '../../nats/server/server-binary.ts';
import { confirm } from '../output/terminal.ts';

export interface InstallOptions {
  /** The configured path of the server. If there is one, nothing is installed, because only that path would be used. */
  readonly binary: string | undefined;
  /** `--install`: do not ask. */
  readonly isConfirmed: boolean;
  readonly isJson: boolean;
}

/** Resolves when a nats-server is available. Throws `NATS_SERVER_MISSING` if the user declines or the install fails. */
export async function ensureNatsServer({ binary, isConfirmed, isJson }: InstallOptions): Promise<void> {
  try {
    await findNatsServer({ binary });
  } catch (error) {
    if (binary) throw error;
    const canAsk = !isJson && process.stdin.isTTY && process.stderr.isTTY;
    if (!isConfirmed && !(canAsk && (await confirmInstall()))) throw error;
    await install();
  }
}

function confirmInstall(): Promise<boolean> {
  const how = process.platform === 'darwin' ? 'with Homebrew' : `as ${userServerPath()}`;
  return confirm(`No nats-server was found. Install one ${how}?`, true);
}

async function install(): Promise<void> {
  const script = join(packageRoot(), 'infra', 'scripts', 'setup-nats-server.sh');
  if (process.platform === 'win32' || !existsSync(script)) throw failed('no installer is available here');
  // Standard output is reserved for the command's own answer.
  const installer = spawn('bash', [script, dirname(userServerPath())], { stdio: ['ignore', 2, 2] });
  await new Promise<void>((resolve, reject) => {
    installer.once('error', (error) => reject(failed(`the installer needs bash (${error.message})`)));
    installer.once('exit', (code) => (code === 0 ? resolve() : reject(failed('the installer failed'))));
  });
}

function failed(reason: string): ConclaveError {
  return new ConclaveError(
    'NATS_SERVER_MISSING',
    `could not install nats-server: ${reason}. Install it with \`${manualInstall()}\`, or set CONCLAVE_NATS_SERVER to its path`,
  );
}
