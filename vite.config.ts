/** Builds the page into dist/console. All its addresses are relative, so that it works under any path. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import { defineConfig, type Plugin } from 'vite';
import { packageFoldersOf, packageIn, writeBillOfMaterials } from './infra/bundled-packages.ts';
import { charts, ownChartOf } from './src/cli/charts/own-chart.ts';

const ownShapes = Object.entries(charts).map(([name, machine]) => [name, ownChartOf(machine)]);
/** Above this size, Brotli's best quality would add seconds to each build. */
const LARGE_BYTES = 500_000;

export default defineConfig({
  define: { OWN_SHAPES: JSON.stringify(Object.fromEntries(ownShapes)) },
  root: 'src/console',
  base: './',
  build: {
    outDir: '../../dist/console',
    emptyOutDir: true,
    // The strict Content-Security-Policy refuses `data:` addresses.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
  },
  plugins: [compress(), licenses(), billOfMaterials()],
  // `npx vite` serves the page while it is changed, over a fleet that `conclave up` runs.
  server: { proxy: { '/coordination': { target: 'http://127.0.0.1:8200', ws: true } } },
});

/** Puts compressed copies beside each file but fonts, which are compressed; the server sends them as they are. */
function compress(): Plugin {
  return {
    name: 'compress',
    async writeBundle({ dir = '' }, bundle) {
      for (const file of Object.values(bundle)) {
        if (file.fileName.endsWith('.woff2')) continue;
        const content = Buffer.from(file.type === 'chunk' ? file.code : file.source);
        const params = { [constants.BROTLI_PARAM_QUALITY]: content.length > LARGE_BYTES ? 6 : 11 };
        await writeFile(join(dir, `${file.fileName}.br`), brotliCompressSync(content, { params }));
        await writeFile(join(dir, `${file.fileName}.gz`), gzipSync(content));
      }
    },
  };
}

/** The licences of the font and of ELK must be distributed with them. ELK's also requires saying where its source is. */
function licenses(): Plugin {
  return {
    name: 'licenses',
    async generateBundle() {
      const font = await readFile('src/console/font/LICENSE.txt');
      this.emitFile({ type: 'asset', fileName: 'assets/inter-license.txt', source: font });
      const elk = 'node_modules/elkjs';
      const { version } = JSON.parse(await readFile(`${elk}/package.json`, 'utf8')) as { version: string };
      const notice =
        `The console includes elkjs ${version}, unmodified, under the Eclipse Public License 2.0.\n` +
        'Its source code is at https://github.com/kieler/elkjs and https://github.com/eclipse-elk/elk.';
      const source = `${notice}\n\n${await readFile(`${elk}/LICENSE.md`, 'utf8')}`;
      this.emitFile({ type: 'asset', fileName: 'assets/elk-license.txt', source });
    },
  };
}

function billOfMaterials(): Plugin {
  return {
    name: 'bill-of-materials',
    generateBundle() {
      writeBillOfMaterials('console', packageFoldersOf(this.getModuleIds()).map(packageIn));
    },
  };
}
