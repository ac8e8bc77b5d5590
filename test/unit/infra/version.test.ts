/** One version: what the service and the command show is what the package says. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { VERSION } from '../../../src/sdk/version.ts';

it('the version matches package.json', () => {
  const path = join(import.meta.dirname, '..', '..', '..', 'package.json');
  expect(JSON.parse(readFileSync(path, 'utf8'))).toMatchObject({ version: VERSION });
});

it('the Python package has the same version', () => {
  const path = join(import.meta.dirname, '..', '..', '..', 'src', 'python', 'pyproject.toml');
  expect(readFileSync(path, 'utf8')).toContain(`\nversion = "${VERSION}"\n`);
});
