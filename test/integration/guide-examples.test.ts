/** Each program in examples/guides opens the guide of its name, and prints what that guide says. */
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { blocksByHeading, root, textOf } from '../support/docs.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const server = withServer();
const names = readdirSync(join(root, 'examples', 'guides')).map((file) => basename(file, '.ts'));

test.each(names)(
  'the first example of %s.md prints what the page shows, also a second time',
  async (name) => {
    const firstBlock = (language: string) =>
      [...blocksByHeading(textOf(`docs/guides/${name}.md`), language).values()].flat()[0];
    expect(firstBlock('ts')).toBe(textOf(`examples/guides/${name}.ts`));

    const program = join(root, 'dist', 'examples', 'guides', `${name}.js`);
    const options = { env: { NATS_URL: server().url }, timeout: PATIENCE_MS, stripFinalNewline: false };
    expect((await execa(process.execPath, [program], options)).stdout).toBe(firstBlock('text'));
    expect((await execa(process.execPath, [program], options)).stdout).toBe(firstBlock('text'));
  },
);
