/** docs/reference/configuration.md lists the keys, and its example is right. `make docs` regenerates the list. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { configurationOf } from '../../../src/cli/config/configuration.ts';
import { keyAt, keyPaths, variablesOf, type KeyPath } from '../../../src/cli/config/keys.ts';
import { layersOfFile } from '../../../src/cli/config/layers.ts';
import { blocksByHeading, laidOut, root, textOf } from '../../support/docs.ts';

const page = 'docs/reference/configuration.md';
const text = textOf(page);

test('the page documents exactly the existing keys', async () => {
  const items = keyPaths.filter((path) => !path.startsWith('settings.')).map(itemOf);
  const current = text.replace(/(?<=\n## Keys\n\n(?:.+\n)+\n)- [^]*?(?=\n\n)/, () => items.join('\n'));
  await expect(await laidOut(current)).toMatchFileSnapshot(join(root, page));
});

/** The SDK's reference describes these keys, as the page says. */
const ofServer = /^http\.(proxy\.|\w*(equestsPerSecond|StreamShare)$)/;

function itemOf(path: KeyPath): string {
  const { shape, reason } = keyAt(path);
  const variables = variablesOf(path).map(({ variable }) => `\`${variable}\``);
  const fallback = defaultOf(path);
  // The meaning or the default implies these.
  const isEvident =
    /^(1 to \d+ characters|like nats:.*)$/.test(shape.allowed) ||
    (shape.allowed === 'true or false' && fallback !== '');
  const allowed = isEvident ? '' : ` (${shape.allowed.replaceAll('_', '\\_')})`;
  const meaning = [ofServer.test(path) ? '' : reason, fallback === '' ? '' : `Default ${fallback}.`]
    .join(' ')
    .trim();
  return `- **\`${path}\`**, ${variables.join(', ')}${allowed}${meaning === '' ? '' : `: ${meaning}`}`;
}

function defaultOf(path: KeyPath): string {
  const { fallback } = keyAt(path);
  const shown = Array.isArray(fallback)
    ? fallback.join()
    : typeof fallback === 'object'
      ? ''
      : (fallback as string | undefined);
  return shown === undefined || shown === '' ? '' : `\`${shown}\``;
}

test("the page's example is valid and parses as it reads", async () => {
  const [example = ''] = blocksByHeading(text, 'yaml').get('The file') ?? [];
  const folder = mkdtempSync(join(tmpdir(), 'conclave-doc-'));
  const file = join(folder, 'conclave.yaml');
  writeFileSync(file, example);
  const configuration = configurationOf(await layersOfFile(file), { hasLogin: true });
  rmSync(folder, { recursive: true });
  expect(configuration.value('agent.slots')).toBe(4);
  expect(configuration.value('nats.creds')).toBe(join(folder, 'keys/ada.creds'));
  expect(configuration.settings).toEqual({ heartbeatIntervalMs: 500 });
});
