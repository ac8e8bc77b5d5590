/** Runs the commands of a guide as printed: in a copy of `infra/nats`, with `nats-server`, `nats` and `conclave` on the path. */
import { execa } from 'execa';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findNatsServer } from '../../src/nats/server/server-binary.ts';
import { cleanUp } from './clean-up.ts';
import { program } from './command.ts';
import { root, textOf } from './docs.ts';
import { binary } from './nats-server.ts';

type Environment = Readonly<Record<string, string>>;

export interface GuideShell {
  /** Stands for the repository's root. */
  readonly folder: string;
  /** Resolves when the script has ended, also if it has failed. */
  run(script: string, env: Environment): Promise<{ readonly exitCode?: number; readonly all: string }>;
  /** Runs a script whose last line starts a server. Resolves when that is ready. */
  serve(script: string, env: Environment): Promise<ShellServer>;
}

export interface ShellServer {
  log(): string;
  readonly stop: (signal?: 'SIGTERM' | 'SIGKILL') => Promise<void>;
}

/** The text below a heading, up to the next heading. */
export function sectionOf(page: string, heading: string): string {
  const found = textOf(page)
    .split(/^##+ /m)
    .find((part) => part.startsWith(`${heading}\n`));
  if (found === undefined) throw new Error(`${page} has no section "${heading}"`);
  return found;
}

/** `natsFolder` has the `nats` command, if the guide needs it. */
export async function newGuideShell(natsFolder?: string): Promise<GuideShell> {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-guide-'));
  cleanUp(() => rmSync(folder, { recursive: true, force: true }));
  cpSync(join(root, 'infra/nats'), join(folder, 'infra/nats'), { recursive: true });
  const bin = join(folder, 'bin');
  mkdirSync(bin);
  symlinkSync((await findNatsServer({ binary })).path, join(bin, 'nats-server'));
  writeFileSync(join(bin, 'conclave'), `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`, {
    mode: 0o755,
  });
  const PATH = [bin, natsFolder ?? [], process.env['PATH']].flat().join(':');
  const bash = (script: string, env: Environment) =>
    execa('bash', ['-ec', script], {
      cwd: folder,
      env: { PATH, HOME: folder, NO_COLOR: '1', ...env },
      extendEnv: false,
      all: true,
      reject: false,
      stdin: 'ignore',
      stripFinalNewline: false,
    });
  return {
    folder,
    run: bash,
    async serve(script, env) {
      // With `exec`, signals reach the server itself.
      const child = bash(script.replace(/^(?=nats-server )/m, 'exec '), env);
      const stop = async (signal = 'SIGKILL'): Promise<void> => {
        child.kill(signal);
        await child;
      };
      cleanUp(() => stop());
      let log = '';
      await new Promise((resolve, reject) => {
        child.stderr.on('data', (data) => {
          log += data;
          if (log.includes('Server is ready')) resolve(null);
        });
        void child.then(({ all }) => reject(new Error(`the server ended:\n${all}`)));
      });
      return { log: () => log, stop };
    },
  };
}
