/**
 * Loads a module with all that it imports as one file, past the test runner. The runner makes every use of an import a call,
 * and a long simulation takes several times as long with that.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';

export async function packedModule<Exports>(url: URL): Promise<Exports> {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-packed-'));
  const file = join(folder, 'module.cjs');
  try {
    await build({
      input: fileURLToPath(url),
      platform: 'node',
      output: { file, format: 'cjs', codeSplitting: false },
    });
    return createRequire(url)(file) as Exports;
  } finally {
    rmSync(folder, { recursive: true });
  }
}
