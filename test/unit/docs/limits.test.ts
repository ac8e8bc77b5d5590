/** The manual's lists of the settings, and their type, match the source. `make docs` regenerates them. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { otherSettingsList, settingsTypeSource, userSettingsLists } from '../../../infra/settings-type.ts';
import { laidOut, root, textOf } from '../../support/docs.ts';

test("the users' lists of settings are current", async () => {
  const path = 'docs/reference/limits.md';
  const page = textOf(path).replace(
    /(\n## Settings\n.*?\n)### .*?\n(?=## )/s,
    (_, head) => `${head}${userSettingsLists()}\n`,
  );
  await expect(await laidOut(page)).toMatchFileSnapshot(join(root, path));
});

test("the contributors' list has the other settings", async () => {
  const path = 'docs/internals/settings.md';
  const [introduction] = textOf(path).split('\n- ');
  await expect(await laidOut(`${introduction}\n${otherSettingsList()}\n`)).toMatchFileSnapshot(
    join(root, path),
  );
});

test('the type of the settings has their descriptions and defaults', async () => {
  await expect(settingsTypeSource()).toMatchFileSnapshot(
    '../../../src/domain/settings/described-settings.ts',
  );
});
