/** The source asks the tables of formats instead of naming a format by its number. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { formatFor } from '../../../src/domain/base/format-table.ts';
import { introducedIn } from '../../../src/migrations/old-formats.ts';
import { root, textOf } from '../../support/docs.ts';

const lines = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.ts'))
  .flatMap((name) =>
    textOf(`src/${name}`)
      .split('\n')
      .map((text, i) => ({ place: `src/${name}:${i + 1}`, text })),
  )
  .filter(({ text }) => /format|introducedIn/i.test(text) && !/^\s*(?:\/\/|\/?\*)/.test(text));

test.each([
  ['formatFor', formatFor],
  ['introducedIn', introducedIn],
])('the source asks for every row of %s', (table, rows) => {
  const asked = new Set(
    lines.flatMap(({ text }) => text.match(new RegExp(`(?<=\\b${table}\\.)\\w+`, 'g')) ?? []),
  );
  expect(Object.keys(rows).filter((name) => !asked.has(name))).toEqual([]);
});

// The compiler cannot refuse these. `state.format` has to remain a number, because `conclave/testing` exposes the state.
const comparedWithNumber =
  /format(?:\([\w.]*\)| \?\? \w+\))? (?:[<>]=?|[!=]==) \d|\d (?:[<>]=?|[!=]==) [\w.#]*format\b/i;

test('the source compares no format with a bare number', () => {
  expect(lines.filter(({ text }) => comparedWithNumber.test(text)).map(({ place }) => place)).toEqual([]);
});

test.each([
  'state.format >= 5',
  'format === 0',
  'reachableFormat(context) < 4',
  '(formats.reachableFormat ?? FORMAT_UNKNOWN) < 4',
  '3 <= context.state.format',
])('`%s` counts as such a comparison', (text) => {
  expect(text).toMatch(comparedWithNumber);
});
