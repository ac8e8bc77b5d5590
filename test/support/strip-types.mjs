/**
 * A module hook that turns types into blanks, so that every line and column stays where it is. Every test process loads some thousand
 * sources, so the results are kept under the digest of their source. `npm ci` empties that cache, also when it changes the compiler.
 */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const folder = join(import.meta.dirname, '../../node_modules/.cache/stripped-types');

export async function load(url, context, next) {
  if (!url.endsWith('.ts')) return next(url, context);
  const source = readFileSync(new URL(url));
  const kept = join(folder, createHash('sha1').update(source).digest('hex'));
  if (!existsSync(kept)) {
    const { transformSync } = await import('@swc/wasm-typescript');
    const { code } = transformSync(source.toString(), { mode: 'strip-only', filename: url });
    // Another process must never read half a file. A process id is no unique name, because some tests have a namespace of their own.
    const written = `${kept}.${randomUUID()}`;
    mkdirSync(folder, { recursive: true });
    writeFileSync(written, code);
    renameSync(written, kept);
  }
  return { format: 'module', source: readFileSync(kept), shortCircuit: true };
}
