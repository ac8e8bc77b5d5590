/**
 * The previous release's format is closed. Processes of that release read it, and would ignore or misread whatever it gained later.
 * `released-formats.json` records what each format brought: add a record for each release with a new format, and never change one.
 */
import { existsSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FORMAT_FLOOR } from '../../src/domain/base/format-table.ts';
import { emptyState } from '../../src/domain/fleet/empty-state.ts';
import { eventTable } from '../../src/domain/fleet/event-table.ts';
import { snapshotOf } from '../../src/domain/fleet/snapshot.ts';
import { taskOptions } from '../../src/domain/tasks/options.ts';
import { codeIn, tableRows, textOf } from '../support/docs.ts';

/** Each list of names is a text, separated by spaces. */
const records = JSON.parse(readFileSync(new URL('released-formats.json', import.meta.url), 'utf8')) as Record<
  string,
  Record<string, string>
>;

/** The rows that do not name the newest format. */
const releasedIn = (rows: Record<string, object>): string[] =>
  Object.entries(rows).flatMap(([name, row]: [string, { format?: number }]) =>
    row.format === undefined ? name : [],
  );

test.each([
  ['events', releasedIn(eventTable)],
  ['options', releasedIn(taskOptions)],
  ['snapshotFields', Object.keys(snapshotOf({ ...emptyState(), format: FORMAT_FLOOR }, { lastHash: '' }))],
])('the oldest format that is written has the %s of its release', (part, names) => {
  const released = Object.values(records).flatMap((record) => record[part]!.split(' ').filter(Boolean));
  expect(names.toSorted(), 'that format is closed: give what is new the newest format').toEqual(
    released.toSorted(),
  );
});

test('the records end with that format', () => {
  expect(Object.keys(records).at(-1)).toBe(String(FORMAT_FLOOR));
});

test.each(Object.entries(records))('format %s has a store that its release wrote', (_, { release }) => {
  const rows = tableRows(textOf('docs/reference/compatibility.md'));
  const commit = codeIn(rows.find(([first]) => first === release)?.[1]);
  expect(existsSync(new URL(`stores/store-${commit}.tar.gz`, import.meta.url))).toBe(true);
});
