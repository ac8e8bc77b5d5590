/** The programs in the manual of the previous release compile and run in a project that has installed the working tree. */
import { execa } from 'execa';
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { blocksByHeading, root } from '../support/docs.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';
import { installPackage } from '../support/packed-package.ts';
import { checkTypes, follow, manualIn, newReader, readersSteps, typeErrors } from '../support/reader.ts';
import { stepsOf } from '../support/tutorial.ts';
import { PATIENCE_MS } from '../support/until.ts';

const release = await oldRelease();
const server = withServer();

describe.skipIf(release === null)('the manual of the previous release', { timeout: 8 * PATIENCE_MS }, () => {
  test('its README and start pages work as printed, in order', async () => {
    const reader = await newReader();
    await follow(readersSteps(await manualIn(release.folder).startPages()), reader);
    await checkTypes(reader.cwd);
  });

  test('its start page for Python works as printed', async () => {
    await follow(stepsOf(await manualIn(release.folder).pythonPage()), await newReader());
  });

  test('each guide that opens with a program and its output prints that output', async () => {
    const reader = await projectReader();
    const opening = guides().flatMap(({ name, text }) => {
      const [, program, output] =
        /^(?:(?!```)[^])*```ts\n((?:(?!```)[^])*)```\s+```text\n([^]*?)```/.exec(text) ?? [];
      return program === undefined || name === 'web-service' ? [] : { file: `${name}.mts`, program, output };
    });
    expect(opening.length).toBeGreaterThan(10);
    const steps = opening.flatMap(({ file, program, output }) => [
      { kind: 'save', file, text: program },
      { kind: 'run', script: `node --import tsx ${file}\n`, keepsRunning: false, output },
    ]);
    await follow(steps, { ...reader, env: { ...reader.env, NATS_URL: server().url } });
    await checkTypes(reader.cwd);
  });

  // The other blocks of TypeScript are parts of examples, most of which are tests.
  test('what its guides quote from examples compiles, and the tests of those examples pass', async () => {
    const { cwd } = await projectReader();
    cpSync(join(release.folder, 'examples'), join(cwd, 'examples'), { recursive: true });
    const withoutIndent = (text: string): string => text.replaceAll(/^ +/gm, '');
    const blocks = guides().flatMap(({ text }) =>
      [...blocksByHeading(withoutIndent(text), 'ts').values()].flat(),
    );
    const { textOf } = manualIn(release.folder);
    const quoted = readdirSync(join(cwd, 'examples'), { recursive: true, encoding: 'utf8' })
      .map((name) => `examples/${name}`)
      // The shop is a project of its own, with the packages of Next.js.
      .filter((path) => path.endsWith('.ts') && !path.includes('next-shop'))
      .filter((path) => blocks.some((block) => withoutIndent(textOf(path)).includes(block)));
    const tests = quoted.filter((path) => path.endsWith('.test.ts'));
    expect(tests.length).toBeGreaterThan(10);
    // A guide leaves out the imports, so an example may name the entry points by their files.
    for (const path of quoted)
      writeFileSync(
        join(cwd, path),
        textOf(path)
          .replace('../src/index.ts', 'conclave')
          .replace('../src/simulation/index.ts', 'conclave/testing'),
      );
    const errors = await typeErrors(cwd, quoted, { noUncheckedIndexedAccess: true });
    // The rest of an example is not in the manual.
    const shown = blocks.join('\n');
    const isInManual = (error: string): boolean => {
      const [, missing] = /has no exported member (?:named )?'(\w+)'/.exec(error) ?? [];
      if (missing !== undefined) return new RegExp(`\\b${missing}\\b`).test(shown);
      const [, path, line] = /^(examples\/.+?)\((\d+),/.exec(error) ?? [];
      return path === undefined || shown.includes(textOf(path).split('\n')[Number(line) - 1].trim());
    };
    expect(errors.filter(isInManual)).toEqual([]);
    const words = ['run', '--maxWorkers=1', '--no-isolate', `--testTimeout=${PATIENCE_MS}`, ...tests];
    await execa(join(root, 'node_modules/.bin/vitest'), words, { cwd });
  });
});

function guides(): { name: string; text: string }[] {
  const { textOf } = manualIn(release.folder);
  return readdirSync(join(release.folder, 'docs/guides'))
    .filter((file) => file.endsWith('.md'))
    .map((file) => ({ name: file.replace('.md', ''), text: textOf(`docs/guides/${file}`) }));
}

/** A reader who has installed the package, and those that the guides import. */
async function projectReader() {
  const reader = await newReader();
  await installPackage(reader.cwd);
  writeFileSync(join(reader.cwd, 'package.json'), '{"type":"module"}');
  for (const name of [
    'zod',
    'tsx',
    'vitest',
    'ai',
    'fastify',
    '@ai-sdk/openai-compatible',
    '@ai-sdk/react',
  ]) {
    const link = join(reader.cwd, 'node_modules', name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(root, 'node_modules', name), link);
  }
  return reader;
}
