/** The table of releases matches the formats that this release writes. */
import { expect, test } from 'vitest';
import { FORMAT_FLOOR, FORMAT_LATEST } from '../../../src/domain/base/format-table.ts';
import { VERSION } from '../../../src/sdk/version.ts';
import { tableRows, textOf } from '../../support/docs.ts';

const releases = tableRows(textOf('docs/reference/compatibility.md')).filter(([first]) =>
  /^\d+\.\d+\.\d+$/.test(first),
);

test('the compatibility page has a release for each format', () => {
  expect(releases.map(([, , writes]) => Number.parseInt(writes))).toEqual(
    Array.from({ length: FORMAT_LATEST }, (_, i) => i + 1),
  );
});

test('its last release is this one, which writes the newest format or the floor', () => {
  const [release, , writes] = releases.at(-1);
  expect([release, writes.match(/\d+/g).map(Number)]).toEqual([VERSION, [FORMAT_LATEST, FORMAT_FLOOR]]);
});
