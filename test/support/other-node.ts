/** Other versions of Node, from npm. They are kept in `.local`. */
import { execa } from 'execa';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const folder = join(import.meta.dirname, '../../.local/nodes');

/** The path of the program; null, after a line `SKIPPED`, when there is none for this machine. */
export async function otherNode(version: number): Promise<string | null> {
  const node = join(folder, `node-${version}`);
  if (existsSync(node)) return node;
  mkdirSync(folder, { recursive: true });
  const cwd = mkdtempSync(`${node}-`);
  try {
    const got = await execa(
      'npm',
      ['pack', '--loglevel=error', `node-${process.platform}-${process.arch}@${version}`],
      { cwd, reject: false },
    );
    if (got.failed) {
      process.stdout.write(
        `SKIPPED: there is no Node ${version} for this machine: ${got.stderr.split('\n')[0]}\n`,
      );
      return null;
    }
    // Without its thousands of header files.
    await execa('tar', ['-xzf', got.stdout, 'package/bin/node'], { cwd });
    renameSync(join(cwd, 'package/bin/node'), node);
    return node;
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
