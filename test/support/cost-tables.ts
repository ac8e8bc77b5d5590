/** Compares a table of costs with the manual, or with `UPDATE_DOCS` rewrites it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { blocksByHeading, root, textOf } from './docs.ts';

const path = 'docs/internals/costs.md';

export function expectTable(heading: string, table: string): void {
  if (process.env['UPDATE_DOCS'] !== undefined) {
    const block = new RegExp('(^## ' + heading + '\\n[\\s\\S]*?^```text\\n)[\\s\\S]*?(^```$)', 'm');
    writeFileSync(join(root, path), textOf(path).replace(block, `$1${table}$2`));
  }
  expect(table, `a cost has changed: if that is intended, \`make docs\` updates ${path}`).toBe(
    tableUnder(heading),
  );
}

export function tableUnder(heading: string): string | undefined {
  return blocksByHeading(textOf(path), 'text').get(heading)?.[0];
}
