/** The first stage of the container image, played in a folder, so that it is tested where there is no Docker. */
import { execa } from 'execa';
import { cpSync, existsSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { root, textOf } from '../support/docs.ts';

test('the files that the Dockerfile copies are enough to build the image', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'conclave-image-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const [, build = '', image = ''] = textOf('infra/Dockerfile')
    .replaceAll('\\\n', '')
    .split(/^FROM .*$/m);
  const found = (text: string, pattern: RegExp): string[] =>
    Array.from(text.matchAll(pattern), ([, words = '']) => words);
  for (const path of found(build, /^COPY (.+) \S+$/gm).flatMap((paths) => paths.split(' '))) {
    expect(textOf('.dockerignore').split('\n')).toContain(`!${path}`);
    cpSync(join(root, path), join(cwd, path), { recursive: true });
  }
  symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'));
  for (const line of found(build, /^RUN (node .+)$/gm)) await execa(line, { cwd, shell: true });
  const taken = found(image, /^COPY --from=build \/conclave\/(\S+)/gm);
  expect(taken.filter((path) => !existsSync(join(cwd, path)))).toEqual([]);
  expect((await execa(join(cwd, 'dist/lib/command.cjs'), ['--help'])).stdout).toContain('agent');
});
