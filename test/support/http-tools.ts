/** The programs that `infra/scripts/setup-http-tools.sh` installs. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { onTestFinished } from 'vitest';

/** Prefers the installed program to one in PATH. */
export function pathOf(program: string): string {
  const installed = join(import.meta.dirname, '../../.local/bin', program);
  return existsSync(installed) ? installed : program;
}

export function isMissing(program: string): boolean {
  const isAbsent = spawnSync(pathOf(program), ['-h']).error !== undefined;
  if (isAbsent) process.stdout.write(`SKIPPED: ${program} is not installed\n`);
  return isAbsent;
}

/** Runs nginx with this content of its `http` block until the test ends. Returns the path of the socket on which it will listen. */
export function startNginx(configuration: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'nginx-'));
  const socketPath = join(folder, 'socket');
  const example = configuration.replace(/listen .*;/, `listen unix:${socketPath};`);
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (each) => `${each}_temp_path ${folder};`,
  );
  const file = join(folder, 'nginx.conf');
  // As root, nginx needs a user whose group exists.
  const user = process.getuid?.() === 0 ? 'user root;' : '';
  writeFileSync(
    file,
    `${user} daemon off; master_process off; pid ${folder}/pid; events {} http { access_log off; ${temporary.join(' ')}\n${example} }`,
  );
  const nginx = execa(pathOf('nginx'), ['-e', 'stderr', '-c', file], { reject: false });
  onTestFinished(async () => {
    nginx.kill();
    await nginx;
    rmSync(folder, { recursive: true });
  });
  return socketPath;
}
