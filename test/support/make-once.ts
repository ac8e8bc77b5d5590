/** Files and folders that are expensive to make, and that test processes therefore share. */
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, statSync, utimesSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

const POLL_MS = 200;
/** The holder of a lock renews it at every poll, so a lock of this age belongs to a process that was killed. */
const ABANDONED_MS = 30_000;

/**
 * Makes `path` unless it exists. `make` gets an empty folder beside `path`, and returns that folder or something in it, which is
 * then renamed to `path`. So nobody sees half a result, and the lock only saves work: other processes wait for its holder
 * instead of making the same thing.
 */
export async function makeOnce(path: string, make: (folder: string) => Promise<string>): Promise<void> {
  const lock = `${path}.lock`;
  mkdirSync(dirname(path), { recursive: true });
  for (;;) {
    if (existsSync(path)) return;
    if (take(lock)) break;
    await delay(POLL_MS);
  }
  const renewal = setInterval(() => {
    if (existsSync(lock)) utimesSync(lock, new Date(), new Date());
  }, POLL_MS);
  const folder = mkdtempSync(`${path}-`);
  try {
    const made = await make(folder);
    if (!existsSync(path)) renameSync(made, path);
  } finally {
    clearInterval(renewal);
    for (const each of [folder, lock]) rmSync(each, { recursive: true, force: true });
  }
}

function take(lock: string): boolean {
  const held = statSync(lock, { throwIfNoEntry: false });
  if (held !== undefined && Date.now() - held.mtimeMs > ABANDONED_MS)
    rmSync(lock, { recursive: true, force: true });
  // The result is undefined if the folder was already there.
  return mkdirSync(lock, { recursive: true }) !== undefined;
}
