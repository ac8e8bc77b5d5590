/** The code and the commands in the documents are right. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { programOf } from '../../../src/cli/command-line.ts';
import { blocksByHeading, documents, root, textOf } from '../../support/docs.ts';

const examples = readdirSync(join(root, 'examples'), { recursive: true, encoding: 'utf8' })
  .filter((name) => /\.tsx?$/.test(name))
  .map((name) => withoutIndent(textOf(`examples/${name}`)));
/** What people copy. The rest of the reference comes from docstrings, and test/package/start-pages.test.ts runs the first pages and the web service, as test/e2e/order-page.test.ts runs the browser's guide and test/package/frameworks.test.ts the recipes for NestJS and Hono. */
const toCopy = documents.filter(
  (path) => !/^(README|docs\/(start\/|reference\/|guides\/(browser|web-service|nest-and-hono)))/.test(path),
);
const program = programOf(false);

test.each(toCopy)('every TypeScript block in %s comes from an example', (path) => {
  const strange = blocksIn(path, 'ts').filter(
    (block) => !examples.some((example) => example.includes(withoutIndent(block))),
  );
  expect(strange).toEqual([]);
});

// The name is not ours in any registry. Only the README and the start pages use `npx`, in the folder where they have installed the package.
test.each(documents.filter((path) => path !== 'CHANGELOG.md'))(
  '%s has no command that fetches `conclave` from a registry',
  (path) => {
    const text = textOf(path);
    expect(text).not.toMatch(
      /\b(?:npm|pnpm|yarn|bun) (?:install|i|add|dlx|exec)(?: [\w@-]+)* conclave(?![\w./-])/,
    );
    expect(text).not.toMatch(/command"?(?::| =) "npx"/);
    if (!/^(README|docs\/start\/)/.test(path)) expect(text).not.toMatch(/\bnpx(?: -\S+)* conclave/);
  },
);

test.each(documents.filter((path) => blocksIn(path, 'sh').length > 0))(
  '%s shows only existing commands',
  (path) => {
    expect(blocksIn(path, 'sh').flatMap(wrongIn)).toEqual([]);
  },
);

describe('detects a nonexistent command', () => {
  test.each([
    ['conclave frobnicate'],
    ['npx conclave status --frobnicate'],
    ["NATS_URL=x conclave submit scan --payload '{}' --frobnicate 1"],
    ['make frobnicate'],
    ['node dist/examples/frobnicate.js'],
  ])('%s', (line) => {
    expect(wrongIn(`${line}   # a remark`)).toHaveLength(1);
  });
});

function blocksIn(path: string, language: string): string[] {
  return [...blocksByHeading(`# \n${textOf(path)}`, language).values()].flat();
}

/** The lines that name a command, an option, a target or an example that there is not. */
function wrongIn(block: string): string[] {
  const lines = block.replaceAll('\\\n', ' ').split('\n');
  return lines.filter((line) => {
    // Quoted words are values, which may hold anything.
    const plain = line.replaceAll(/'[^']*'|"[^"]*"/g, 'x').replace(/(^|\s)#.*$/, '');
    const [, target] = /^make ([a-z-]+)/.exec(plain) ?? [];
    if (target !== undefined) return !new RegExp(`^${target}:`, 'm').test(textOf('Makefile'));
    const [, example] = /^node dist\/examples\/([\w-]+)\.js/.exec(plain) ?? [];
    if (example !== undefined) return !existsSync(join(root, 'examples', `${example}.ts`));
    const [, words] = /^(?:[A-Z_]+=\S* |npx )*conclave ([^|;&>]*)/.exec(plain) ?? [];
    return words !== undefined && !isKnown(words.trim().split(/\s+/));
  });
}

function isKnown(words: readonly string[]): boolean {
  const name = words.find((word) => !word.startsWith('-')) ?? '';
  const command = program.commands.find((each) => each.name() === name);
  if (command === undefined) return name === 'help';
  const known = [...program.options, ...command.options].flatMap(({ long, short }) => [long, short]);
  const [own = ''] = words.join(' ').split(' -- ');
  return own
    .split(' ')
    .filter((word) => word.startsWith('--'))
    .every((word) => known.includes(word.split('=')[0]));
}

function withoutIndent(text: string): string {
  return text.replaceAll(/^ +/gm, '');
}
