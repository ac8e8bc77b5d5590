/** How to pack a program that is to start soon. */
import { join } from 'node:path';
import type { Plugin, RolldownOptions } from 'rolldown';

export const modules = join(import.meta.dirname, '../node_modules');

export const lean = {
  platform: 'node',
  resolve: {
    alias: {
      // Without its native addon, which looks for its file in the whole system.
      msgpackr: join(modules, 'msgpackr/index.js'),
    },
  },
  plugins: [unused()],
  // With one character beyond ASCII, V8 keeps the whole file with two bytes for each.
  output: { charset: 'ascii', comments: false, sourcemap: true, sourcemapExcludeSources: true },
} satisfies RolldownOptions;

/**
 * Packages that others load and we have no use for. Bundlers that pack a user's program would look for them, or, like `next build`,
 * for the file of the thread from which pino could write its log.
 */
function unused(): Plugin {
  const absent = 'throw new Error("not packed");';
  const codeOf: Readonly<Record<string, string>> = {
    'thread-stream': 'module.exports = null;',
    // These are tried, and done without.
    bufferutil: absent,
    'utf-8-validate': absent,
    'supports-color': absent,
  };
  const prefix = '\0unused:';
  return {
    name: 'unused',
    resolveId: {
      filter: { id: new RegExp(`^(${Object.keys(codeOf).join('|')})$`) },
      handler: (id) => prefix + id,
    },
    load: {
      // JetStream's client is a third of `nats`. We ask the server's API ourselves: src/nats/jetstream-api.ts.
      filter: { id: [new RegExp(`^${prefix}`), /\/nats\/lib\/jetstream\/(?!jsutil)/] },
      handler: (id) => codeOf[id.slice(prefix.length)] ?? 'module.exports = {};',
    },
  };
}
