/**
 * A released format is closed. Processes of its release read it, and would ignore or misread whatever it gained later.
 * `released-formats.json` records what each brought: add a record for each release with a new format, and never change one.
 */
import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { FORMAT_BASE, formatFor, formatTable } from '../../src/domain/base/format-table.ts';
import { emptyState } from '../../src/domain/fleet/empty-state.ts';
import { eventTable } from '../../src/domain/fleet/event-table.ts';
import { snapshotOf } from '../../src/domain/fleet/snapshot.ts';
import { taskOptions } from '../../src/domain/tasks/options.ts';
import { VERSION } from '../../src/sdk/version.ts';
import { codeIn, tableRows, textOf } from '../support/docs.ts';

/** Each list of names is a text, separated by spaces. */
const records = JSON.parse(readFileSync(new URL('released-formats.json', import.meta.url), 'utf8')) as Record<
  string,
  Record<string, string>
>;

/** The rows that came with `format`. Format 1 is never written, so its rows, and those without a format, count as the base format's. */
function namesSince(format: number, rows: Record<string, object>): string[] {
  const formatOf = (row: { format?: number }) => Math.max(row.format ?? FORMAT_BASE, FORMAT_BASE);
  return Object.entries(rows).flatMap(([name, row]) => (formatOf(row) === format ? [name] : []));
}

function snapshotFieldsIn(format: number): string[] {
  return format < FORMAT_BASE ? [] : Object.keys(snapshotOf({ ...emptyState(), format }, { lastHash: '' }));
}

const additions = Object.fromEntries(Object.entries(formatFor).map(([name, format]) => [name, { format }]));
const contents: Record<string, (format: number) => string[]> = {
  additions: (format) => namesSince(format, additions),
  events: (format) => namesSince(format, eventTable),
  options: (format) => namesSince(format, taskOptions),
  snapshotFields: (format) =>
    snapshotFieldsIn(format).filter((name) => !snapshotFieldsIn(format - 1).includes(name)),
};

test('every format but that of the coming release has a record', () => {
  const released = formatTable.filter(({ format, release }) => format >= FORMAT_BASE && release !== VERSION);
  expect(records).toMatchObject(
    Object.fromEntries(released.map(({ format, release }) => [format, { release }])),
  );
});

describe.each(Object.entries(records))('format %s', (format, record) => {
  test.each(Object.keys(contents))('has the %s of its release', (part) => {
    expect(
      contents[part]!(Number(format)).sort(),
      `format ${format} is closed: name what is new in a later row of formatTable`,
    ).toEqual(record[part]!.split(' ').filter(Boolean));
  });

  test('has a store that its release wrote', () => {
    const rows = tableRows(textOf('docs/reference/compatibility.md'));
    const commit = codeIn(rows.find(([release]) => release === record['release'])?.[1]);
    expect(existsSync(new URL(`../migrations/stores/store-${commit}.tar.gz`, import.meta.url))).toBe(true);
  });
});
