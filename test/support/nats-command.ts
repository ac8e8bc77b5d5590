/** The real `nats` command: where there is none, it is built, if there is a Go to build it with. */
import { execa } from 'execa';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './docs.ts';

const VERSION = 'v0.5.1';
const folder = join(root, '.local/bin');

/** The folder that it is in; null: there is none, and it cannot be built here. */
export async function natsCommandFolder(): Promise<string | null> {
  if (existsSync(join(folder, 'nats'))) return folder;
  const go = ['go', '/usr/local/go/bin/go'];
  for (const each of go) {
    // It takes all cores for minutes, while other tests run; less without optimising.
    const built = await execa(
      'nice',
      [
        '-n',
        '19',
        each,
        'install',
        '-gcflags=all=-N -l -dwarf=false',
        '-ldflags=-s -w',
        `github.com/nats-io/natscli/nats@${VERSION}`,
      ],
      {
        env: { GOBIN: folder },
        reject: false,
      },
    );
    if (built.exitCode === 0) return folder;
  }
  return null;
}
