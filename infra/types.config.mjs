/** Bundles the declarations of the package into few files beside its code, with those of its dependencies, so that users need none of them. */
import { createRequire } from 'node:module';
import { dts } from 'rollup-plugin-dts';

const require = createRequire(import.meta.url);

const server = {
  input: {
    index: 'dist/types/src/index.d.ts',
    testing: 'dist/types/src/simulation/index.d.ts',
    machines: 'dist/types/src/machines/index.d.ts',
    ai: 'dist/types/src/ai/index.d.ts',
  },
  // A user's machine is assignable only to the types of their own XState, so `conclave/machines` imports those.
  external: (id, importer = '') =>
    id.startsWith('node:') ||
    id === 'ai' ||
    (id === 'xstate' && /[/\\]src[/\\](machines[/\\]|lib[/\\]state-paths)/.test(importer)),
  plugins: [dts({ respectExternal: true }), sameValues()],
  output: { dir: 'dist/lib', entryFileNames: '[name].d.cts', chunkFileNames: 'shared.d.cts' },
};

/** Apart from the others, so that a page's project needs no types of Node. */
const browser = {
  input: 'dist/types/src/browser/index.d.ts',
  external: ['xstate'],
  plugins: [dts()],
  output: ['browser.d.ts', 'browser.d.cts'].map((name) => ({ file: `dist/lib/${name}` })),
};

/** The plugin is the whole of `module.exports`, which a declaration says with `export =`. */
const eslint = {
  input: 'dist/types/src/eslint/index.d.ts',
  plugins: [
    dts(),
    {
      name: 'whole-export',
      renderChunk: (code) => code.replace(/^export \{ (\w+) as default \};$/m, 'export = $1;'),
    },
  ],
  output: { file: 'dist/lib/eslint.d.cts' },
};

export default [server, browser, eslint];

/** `dts` exports a type-only class as a value. The bundle's real exports decide which names are values. */
function sameValues() {
  return {
    name: 'same-values',
    generateBundle(_, bundle) {
      for (const file of Object.values(bundle).filter(({ isEntry }) => isEntry)) {
        const values = new Set(Object.keys(require(`../dist/lib/${file.name}.cjs`)));
        file.code = file.code.replace(/^export \{ (.+) \}(.*);$/gm, (_, names, from) => {
          // `Agent`, or `a as Agent`.
          const [real, types] = parted(names.split(', '), (name) => values.has(name.replace(/^.* as /, '')));
          return `export { ${real.join(', ')} }${from};\nexport type { ${types.join(', ')} }${from};`;
        });
      }
    },
  };
}

function parted(all, isFirst) {
  return [all.filter(isFirst), all.filter((each) => !isFirst(each))];
}
