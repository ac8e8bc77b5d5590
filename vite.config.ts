/** Builds the page into dist/console. All its addresses are relative, so that it works under any path. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { defineConfig, type Plugin } from 'vite';
import { layOutCharts } from './infra/console/chart-layout.ts';

export default defineConfig(async () => ({
  // Charts are laid out at build time; the browser gets only coordinates.
  define: { DRAWN_CHARTS: JSON.stringify(await layOutCharts()) },
  root: 'src/console',
  base: './',
  build: {
    outDir: '../../dist/console',
    emptyOutDir: true,
    // The strict Content-Security-Policy refuses `data:` addresses.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
  },
  plugins: [compress(), licenseOfFont()],
  // `npx vite` serves the page while it is changed, over a fleet that `conclave up` runs.
  server: { proxy: { '/coordination': { target: 'http://127.0.0.1:8200', ws: true } } },
}));

/** Puts compressed copies beside each file but fonts, which are compressed; the server sends them as they are. */
function compress(): Plugin {
  return {
    name: 'compress',
    async writeBundle({ dir = '' }, bundle) {
      for (const file of Object.values(bundle)) {
        if (file.fileName.endsWith('.woff2')) continue;
        const content = Buffer.from(file.type === 'chunk' ? file.code : file.source);
        await writeFile(join(dir, `${file.fileName}.br`), brotliCompressSync(content));
        await writeFile(join(dir, `${file.fileName}.gz`), gzipSync(content));
      }
    },
  };
}

/** The font's licence must be distributed with the font. */
function licenseOfFont(): Plugin {
  return {
    name: 'license-of-font',
    async generateBundle() {
      const source = await readFile('src/console/font/LICENSE.txt');
      this.emitFile({ type: 'asset', fileName: 'assets/inter-license.txt', source });
    },
  };
}
