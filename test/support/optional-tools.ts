/** Programs that a test uses if they are installed. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/** Prints `SKIPPED` and returns false unless all are on the path. */
export function hasTools(...names: readonly string[]): boolean {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  const missing = names.filter((name) => !folders.some((folder) => existsSync(join(folder, name))));
  if (missing.length > 0) process.stdout.write(`SKIPPED: not installed: ${missing.join(', ')}\n`);
  return missing.length === 0;
}
