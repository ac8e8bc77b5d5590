/** The table of formats is well formed, and the source asks it instead of naming a format by its number. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FORMAT_BASE, formatFor, formatTable } from '../../../src/domain/base/format-table.ts';
import { root, textOf } from '../../support/docs.ts';

const lines = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.ts'))
  .flatMap((name) =>
    textOf(`src/${name}`)
      .split('\n')
      .map((text, i) => ({ place: `src/${name}:${i + 1}`, text })),
  )
  .filter(({ text }) => /format/i.test(text) && !/^\s*(?:\/\/|\/?\*)/.test(text));

test('formats are numbered without a gap', () => {
  expect(formatTable.map(({ format }) => format)).toEqual(formatTable.map((_, i) => i + 1));
});

test('no two additions have the same name', () => {
  expect(formatTable.flatMap(({ adds }) => Object.keys(adds))).toEqual(Object.keys(formatFor));
});

test('the source asks for every addition that a fleet can lack', () => {
  const asked = new Set(lines.flatMap(({ text }) => text.match(/(?<=\bformatFor\.)\w+/g) ?? []));
  const unused = Object.entries(formatFor).filter(
    ([name, format]) => format > FORMAT_BASE && !asked.has(name),
  );
  expect(unused).toEqual([]);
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
