/** docs/reference/limits.md and the type of the settings list the settings with their defaults. */
import { expect, test } from 'vitest';
import { settingsTypeSource } from '../../../infra/settings-type.ts';
import { defaultSettings } from '../../../src/domain/settings/settings.ts';
import { codeIn, tableRows, textOf } from '../../support/docs.ts';

const rows = tableRows(textOf('docs/reference/limits.md'));

test('every setting is documented with its default, and no other', () => {
  const documented = rows.filter((row) => row.length === 4 && codeIn(row[0]) !== null);
  const defaults = Object.fromEntries(documented.map(([name, value]) => [codeIn(name), Number(value)]));
  expect(defaults).toEqual(defaultSettings);
});

test('the type of the settings has their descriptions and defaults', async () => {
  await expect(settingsTypeSource()).toMatchFileSnapshot(
    '../../../src/domain/settings/described-settings.ts',
  );
});
