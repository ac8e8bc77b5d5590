/** The CycloneDX lists of the build, against its source maps and the lock file. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root, textOf } from '../support/docs.ts';

const jsonOf = (path) => JSON.parse(textOf(path));
const urlsOf = (bundle) =>
  jsonOf(`dist/sbom/${bundle}.cdx.json`).components.map(({ purl }) => decodeURIComponent(purl));
const { packages } = jsonOf('package-lock.json');
const lockedUrlOf = (folder) => `pkg:npm/${folder.split('node_modules/').at(-1)}@${packages[folder].version}`;

test('every package with code in the library is listed once, with its locked version', () => {
  const folders = readdirSync(join(root, 'dist/lib'))
    .filter((name) => name.endsWith('.map'))
    .flatMap((name) => jsonOf(`dist/lib/${name}`).sources)
    .flatMap((source) => /node_modules\/(.*node_modules\/)?(@[^/]+\/)?[^/]+/.exec(source)?.[0] ?? []);
  const listed = urlsOf('library');
  expect(folders).toContain('node_modules/fastify');
  expect(folders.map(lockedUrlOf).filter((url) => !listed.includes(url))).toEqual([]);
  expect(new Set(listed).size).toBe(listed.length);
  expect(listed).toContainEqual(expect.stringMatching(/^pkg:npm\/swagger-ui@\d/));
  expect(listed).not.toContain(lockedUrlOf('node_modules/nats'));
});

test("the console's list has its framework, and the library that runs in a worker", () => {
  expect(urlsOf('console')).toEqual(
    expect.arrayContaining(['node_modules/preact', 'node_modules/elkjs'].map(lockedUrlOf)),
  );
});
