/** Builds the programs of this repository into dist, in folders of the same names: examples, benchmarks, and what tests start. */
import { readdirSync, readFileSync } from 'node:fs';
import { defineConfig } from 'rolldown';
import { lean } from './lean.ts';

const programs = { dir: 'dist', format: 'esm', sourcemap: true, sourcemapExcludeSources: true } as const;

export default defineConfig([
  {
    input: [
      ...programsIn('examples'),
      ...programsIn('examples/guides'),
      'examples/chat/agent.ts',
      'examples/chat/server.ts',
      'examples/devices/agent.ts',
      'examples/devices/cost.ts',
      'examples/devices/hardware.ts',
      'examples/threat-hunt/main.ts',
      'examples/threat-hunt/agent.ts',
      'examples/threat-hunt/assassin.ts',
      ...programsIn('bench'),
      'test/chaos/proxy-process.ts',
      'test/simulation/simulate.ts',
      'test/simulation/replay.ts',
      'test/simulation/soak.ts',
    ],
    // As in a user's program: packages are loaded, this one too.
    external: /^[^./]/,
    platform: 'node',
    // The programs start each other by relative path.
    output: { ...programs, preserveModules: true, preserveModulesRoot: '.' },
  },
  {
    input: 'examples/chat/page/main.tsx',
    platform: 'browser',
    // 'use client' means nothing in a bundle for a browser.
    onLog: (level, log, report) => (log.code === 'MODULE_LEVEL_DIRECTIVE' ? undefined : report(level, log)),
    transform: { define: { 'process.env.NODE_ENV': "'production'" } },
    output: { dir: 'dist/examples/chat/page', format: 'esm', minify: true },
    plugins: [
      {
        name: 'page',
        generateBundle() {
          for (const fileName of ['index.html', 'style.css'])
            this.emitFile({
              type: 'asset',
              fileName,
              source: readFileSync(`examples/chat/page/${fileName}`),
            });
        },
      },
    ],
  },
  {
    ...lean,
    input: { 'test/support/agent-process': 'test/support/agent-process.mjs' },
    output: {
      ...lean.output,
      dir: 'dist',
      format: 'cjs',
      entryFileNames: '[name].cjs',
      chunkFileNames: 'test/support/[name].cjs',
    },
  },
]);

function programsIn(folder: string): string[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))
    .map((name) => `${folder}/${name}`);
}
