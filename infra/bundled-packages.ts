/** Lists the packages inside a bundle, which `npm audit` cannot see in a project that has installed Conclave. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Package {
  readonly name: string;
  readonly version: string;
  /** An SPDX expression. */
  readonly license: string;
}

const root = join(import.meta.dirname, '..');

/** The sorted folders of the packages that these modules belong to. */
export function packageFoldersOf(moduleIds: Iterable<string>): string[] {
  const folders = [...moduleIds].flatMap(
    (id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id.replaceAll('\\', '/'))?.[0] ?? [],
  );
  return [...new Set(folders)].sort();
}

export function packageIn(folder: string): Package {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Package;
}

/** Writes a CycloneDX document into dist/sbom. It has no time or serial number, so that the build stays reproducible. */
export function writeBillOfMaterials(bundle: 'library' | 'console', packages: readonly Package[]): void {
  // npm may have installed one version in several folders.
  const components = new Map(
    packages.map((each) => [urlOf(each), { ...componentOf(each), purl: urlOf(each) }]),
  );
  const document = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: componentOf(packageIn(root)) },
    components: [...components.values()],
  };
  mkdirSync(join(root, 'dist/sbom'), { recursive: true });
  writeFileSync(join(root, `dist/sbom/${bundle}.cdx.json`), `${JSON.stringify(document, null, 2)}\n`);
}

function componentOf({ name, version, license }: Package): object {
  return { type: 'library', name, version, licenses: [{ expression: license }] };
}

function urlOf({ name, version }: Package): string {
  return `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`;
}
