/**
 * Moves an approved file into the scratch folder's quarantine.
 *
 * Invariants:
 * - Nothing outside the scratch folder is moved, whatever the task says.
 * - The moved file has the content that was voted on.
 * - It is idempotent, so a retry is safe.
 */
import { mkdir, realpath, rename, stat } from 'node:fs/promises';
import { basename, join, relative, sep } from 'node:path';
import { DoNotRetry } from 'conclave';
import { sha256Of } from './evidence.ts';
import type { Finding, QuarantineResult } from './work.ts';

/** Throws `DoNotRetry` if the file is missing, outside the scratch folder, or has changed since the vote. */
export async function quarantine(
  finding: Pick<Finding, 'path' | 'sha256'>,
  scratch: string,
): Promise<QuarantineResult> {
  const target = join(scratch, 'quarantine', `${finding.sha256.slice(0, 16)}-${basename(finding.path)}`);
  const path = await realpath(finding.path).catch(() => null);
  if (path === null) {
    if (await exists(target)) return { movedTo: target };
    throw new DoNotRetry(`${finding.path} is not there any more`);
  }
  if (!isInside(path, scratch)) throw new DoNotRetry(`${path} is outside the scratch folder: not touched`);
  const { sha256 } = await sha256Of(path);
  if (sha256 !== finding.sha256) throw new DoNotRetry(`${path} has changed since it was voted on`);
  await mkdir(join(scratch, 'quarantine'), { recursive: true });
  await rename(path, target);
  return { movedTo: target };
}

/** Both are real paths. */
export function isInside(path: string, folder: string): boolean {
  const way = relative(folder, path);
  return way !== '' && way !== '..' && !way.startsWith(`..${sep}`);
}

async function exists(path: string): Promise<boolean> {
  return stat(path).then(
    () => true,
    () => false,
  );
}
