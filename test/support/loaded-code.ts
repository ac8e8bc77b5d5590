/** Measures the code that a program loads from the built package and its dependencies, all of which are CommonJS. */
import { execFile } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { SourceMap, type SourceMapPayload, type SourceMapping } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { promisify } from 'node:util';

const root = join(import.meta.dirname, '../..');

export interface Loaded {
  readonly stdout: string;
  /** Bytes by the path of the file that they came from, such as `src/sdk/fleet.ts` or `node_modules/nats/index.js`. */
  readonly bytes: ReadonlyMap<string, number>;
}

/** Runs Node with these arguments in the repository, where `conclave` names the built package. */
export async function loadedBy(words: readonly string[]): Promise<Loaded> {
  const preload = join(import.meta.dirname, 'loaded-at-exit.cjs');
  const { stdout, stderr } = await promisify(execFile)(process.execPath, ['--require', preload, ...words], {
    cwd: root,
    env: {},
  });
  const bytes = new Map<string, number>();
  for (const file of JSON.parse(stderr.slice(stderr.lastIndexOf('\n'))) as string[]) {
    for (const [source, length] of sourcesOf(file)) {
      const path = relative(root, source).replace(/^.*node_modules\//, 'node_modules/');
      bytes.set(path, (bytes.get(path) ?? 0) + length);
    }
  }
  return { stdout, bytes };
}

/** Attributes each line of a chunk to its source. Lines that the bundler made, and files of other packages, stand for themselves. */
function* sourcesOf(file: string): Iterable<[source: string, bytes: number]> {
  if (dirname(file) !== join(root, 'dist/lib')) {
    yield [file, statSync(file).size];
    return;
  }
  const code = readFileSync(file, 'utf8');
  const map = code.includes('sourceMappingURL')
    ? new SourceMap(JSON.parse(readFileSync(`${file}.map`, 'utf8')) as SourceMapPayload)
    : null;
  for (const [index, line] of code.split('\n').entries()) {
    const found: Partial<SourceMapping> = map?.findEntry(index, line.length) ?? {};
    const source = found.generatedLine === index ? found.originalSource : undefined;
    yield [source === undefined ? file : join(dirname(file), source), line.length + 1];
  }
}
