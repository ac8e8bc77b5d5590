/** Applies the rules of test/support/tidy.ts to the repository, and shows that each of them can fail. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { describe, expect, it } from 'vitest';
import { importsOf, rules, type Files, type RuleName } from './support/tidy.ts';

const root = join(import.meta.dirname, '..');
const ruleNames = Object.keys(rules) as RuleName[];

describe('the repository', () => {
  const files = repository();

  it.each(ruleNames)('%s', (name) => {
    expect(rules[name](files)).toEqual([]);
  });

  it('names no package registry in its lock file', () => {
    const lock = readFileSync(join(root, 'package-lock.json'), 'utf8');
    // Written without them because of .npmrc; an `npm install` with other settings puts them back.
    expect(lock).not.toContain('"resolved"');
  });

  it('is scanned completely', () => {
    expect(files.has('src/ports.ts')).toBe(true);
    expect(importsOf(files).length).toBeGreaterThan(files.size);
  });
});

describe('each rule notices a planted violation', () => {
  const validators = {
    'src/index.ts': `import './sdk/fleet.ts';`,
    'src/simulation/index.ts': '',
    'src/machines/index.ts': '',
    'src/ai/index.ts': '',
    'src/browser/index.ts': '',
    'src/eslint/index.ts': '',
    'src/cli/main.ts': '',
    'src/console/main.tsx': '',
    'src/sdk/fleet.ts': `import type { Bus } from '../ports.ts';`,
    'src/ports.ts': '',
  };
  const planted: [RuleName, Record<string, string>, string][] = [
    [
      'imports go one way',
      { 'src/domain/fleet/a.ts': `import { x } from '../../wire/x.ts';` },
      'src/domain/fleet/a.ts: imports src/wire/x.ts',
    ],
    [
      'imports go one way',
      { 'src/domain/votes/a.ts': `import type { X } from '../tasks/x.ts';` },
      'imports src/domain/tasks/x.ts',
    ],
    [
      'imports go one way',
      { 'src/domain/base/state.ts': `import { x } from '../votes/x.ts';` },
      'imports src/domain/votes/x.ts',
    ],
    ['imports go one way', { 'src/domain/unlisted/a.ts': `import '../base/x.ts';` }, 'no row'],
    ['imports go one way', { 'src/domain/base/a.ts': `import fs from 'node:fs';` }, 'imports node:fs'],
    [
      'imports go one way',
      { 'actors/a.ts': `import {\n  x,\n} from '../src/ports.ts';` },
      'imports src/ports.ts',
    ],
    [
      'imports go one way',
      { 'src/runtime/ledger/a.ts': `import { x } from '../leader/x.ts';` },
      'imports src/runtime/leader/x.ts',
    ],
    [
      'imports go one way',
      { 'src/runtime/reads/a.ts': `import { x } from '../agent/x.ts';` },
      'imports src/runtime/agent/x.ts',
    ],
    ['imports go one way', { 'src/http/a.ts': `import { x } from '../sdk/caller.ts';` }, 'imports src/sdk/'],
    ['imports go one way', { 'src/mcp/a.ts': `import { x } from '../nats/ports.ts';` }, 'imports src/nats/'],
    [
      'imports go one way',
      { 'src/cli/a.ts': `import { x } from '../runtime/node.ts';` },
      'imports src/runtime/',
    ],
    ['imports go one way', { 'src/runtime/a.ts': `import { pino } from 'pino';` }, 'imports npm:pino'],
    [
      'imports go one way',
      { 'src/nats/a.ts': `export { x } from '../runtime/x.ts';` },
      'imports src/runtime/x.ts',
    ],
    [
      'imports go one way',
      { 'src/wire/a.ts': `const x = await import('../sdk/x.ts');` },
      'imports src/sdk/x.ts',
    ],
    [
      'imports go one way',
      { 'examples/a.ts': `import { x } from '../src/sdk/x.ts';` },
      'may import only src/index.ts',
    ],
    ...['ai', 'plain-actors', 'machines', 'simulation'].map((folder): (typeof planted)[number] => [
      'imports go one way',
      { [`src/${folder}/a.ts`]: `import type { Journal } from '../sdk/steps/journal/journal.ts';` },
      'imports src/sdk/steps/journal/journal.ts',
    ]),
    [
      'imports go one way',
      { 'src/ai/a.ts': `import { x } from '../sdk/steps/library/adapter.ts';` },
      'imports src/sdk/steps/library/adapter.ts',
    ],
    ...[
      ['options', 'tasks'],
      ['tasks', 'definition'],
      ['definition', 'fleet'],
    ].map(([lower, upper]): (typeof planted)[number] => [
      'imports go one way',
      { [`src/sdk/${lower}/a.ts`]: `import type { X } from '../${upper}/x.ts';` },
      `imports src/sdk/${upper}/x.ts`,
    ]),
    ['imports go one way', { 'src/elsewhere/a.ts': `import 'xstate';` }, 'no row of importTable'],
    [
      'a closed folder is used through its entry points',
      { 'src/sdk/a.ts': `import '../values/serialize.ts';` },
      'is private to src/values/',
    ],
    [
      'only readers of stored data know the old formats',
      { 'src/domain/tasks/decide-a.ts': `import '../../migrations/old-formats.ts';` },
      'Remove the gate',
    ],
    ['a package has one home', { 'src/cli/a.ts': `import { connect } from 'nats';` }, 'only src/nats/ may'],
    [
      'a package has one home',
      { 'src/cli/a.ts': `import { x } from 'nats/lib/deep.js';` },
      'only src/nats/ may',
    ],
    [
      'no cycles',
      { 'src/a.ts': `import './b.ts';`, 'src/b.ts': `import type { A } from './a.ts';` },
      'src/a.ts → src/b.ts → src/a.ts',
    ],
    [
      'the core knows no clock and no chance',
      { 'actors/a.ts': '\nconst x = Date.now();' },
      'actors/a.ts:2: Date',
    ],
    ['the core knows no clock and no chance', { 'src/domain/a.ts': 'Math.random()' }, 'Math.random'],
    ['the core knows no clock and no chance', { 'src/domain/a.ts': 'setTimeout(f, 1)' }, 'setTimeout'],
    [
      'only the edge reads the environment',
      { 'src/sdk/a.ts': `process.env['HOME']` },
      'src/sdk/a.ts:1: reads process.env',
    ],
    ['the command has one writer', { 'src/cli/a.ts': 'process.stdout.write(x)' }, 'without escaping'],
    ['exports have names', { 'src/a.ts': `export * from './b.ts';` }, 'src/a.ts:1: exports everything'],
    ['types are not switched off', { 'src/a.ts': 'function f(x: any) {}' }, ': any'],
    ['types are not switched off', { 'actors/a.ts': 'f(x as any)' }, 'as any'],
    ['types are not switched off', { 'src/a.ts': '// @ts-expect-error\nf()' }, '@ts-expect-error'],
    [
      'types are not switched off',
      { 'src/a.ts': '// oxlint-disable-next-line no-console\nf()' },
      'oxlint-disable',
    ],
    [
      'what was thrown is logged as err',
      { 'src/a.ts': `\nthis.#log.warn({ id, error }, 'bad')` },
      'src/a.ts:2: logs an `error`',
    ],
    [
      'what was thrown is logged as err',
      { 'src/a.ts': `log.error({ error: e, id }, 'bad')` },
      'src/a.ts:1: logs an `error`',
    ],
    [
      'constructors stay short',
      { 'src/a.ts': `class A {\n  constructor(\n    a: B,\n  ) {\n${'    f();\n'.repeat(57)}  }\n}` },
      'src/a.ts:2: a constructor of 61 lines',
    ],
    ['files are named by a noun', { 'src/taskQueue.ts': '' }, 'kebab-case'],
    ['files are named by a noun', { 'src/nats-utils.ts': '' }, 'not utils'],
    ['nothing is dead', { ...validators, 'src/sdk/lost.ts': '' }, 'src/sdk/lost.ts: reached from none'],
    ['nothing is dead', {}, 'src/index.ts: missing'],
    [
      'the command starts light',
      {
        'src/cli/main.ts': `import { a } from './a.ts';`,
        'src/cli/a.ts': `import type { B } from './b.ts';\nimport { words } from '../wire/views/views.ts';`,
        'src/cli/b.ts': `import { c } from 'xstate';`,
        'src/wire/views/views.ts': `import Type from 'typebox';`,
      },
      'src/wire/views/views.ts: imports npm:typebox',
    ],
    [
      'an exported type has one meaning',
      { 'src/a.ts': 'export type A = 1;', 'src/b.ts': 'export class A {}' },
      'src/b.ts: exports A, as src/a.ts does',
    ],
    ['no test is switched off', { 'test/a.test.ts': `it.skip('works', f)` }, 'it.skip'],
    [
      'no test fails because the machine is slow',
      { 'test/a.test.ts': `test('works', async () => {\n  f();\n}, 20_000);` },
      'test/a.test.ts:3: has a time limit',
    ],
    [
      'no test fails because the machine is slow',
      {
        'test/a.test.ts': `test('works', async () => {\n  await vi.waitFor(() => expect(x).toBe(1), 5_000);\n});`,
      },
      'test/a.test.ts:2: has a time limit',
    ],
    [
      'no test fails because the machine is slow',
      { 'test/a.test.ts': 'vi.setConfig({ testTimeout: 60_000 });' },
      'test/a.test.ts:1: has a time limit',
    ],
    ['no test fails by chance', { 'test/a.test.ts': 'const x = Math.random();' }, 'without a seed'],
  ];

  it.each(planted)('%s: %o', (name, files, message) => {
    expect(rules[name](filesOf(files)).join('\n')).toContain(message);
  });

  it('covers every rule', () => {
    expect(new Set(planted.map(([name]) => name))).toEqual(new Set(ruleNames));
  });

  it('and ignores comments, strings and permitted uses', () => {
    const clean = filesOf({
      ...validators,
      'src/runtime/a.ts': `import type { Logger } from 'pino';\nimport { b } from './b.ts';\nimport { x } from '../domain/x.ts';`,
      'src/runtime/c.ts': `log.error({ err: error, id }, 'bad');\nlog.error({ reason: said(error) }, 'bad');`,
      'src/runtime/b.ts': `// import { a } from './a.ts'; any Date, as any\nconst text = 'new Date(), as any, // Of it';`,
      'src/cli/main.ts': `import type { A } from 'xstate';\nconst { connect } = await import('../nats/c.ts');`,
      'src/nats/c.ts': `export { connect } from 'nats';`,
      'src/domain/x.ts': `/** Date.now() is not used, nor is process.env. */\nexport const many = ['setTimeout'];`,
      'test/x.test.ts': `it.skipIf(false)('works', f)`,
    });
    for (const name of ruleNames.filter((name) => name !== 'nothing is dead'))
      expect(rules[name](clean)).toEqual([]);
  });
});

/** Every TypeScript file that is ours, the dashboard's own project aside. */
function repository(): Files {
  const paths = ['actors', 'src', 'test', 'examples', 'bench', 'infra'].flatMap((folder) =>
    typescriptIn(join(root, folder)),
  );
  return new Map(
    paths.map((path) => [relative(root, path).split(sep).join('/'), readFileSync(path, 'utf8')]),
  );
}

function typescriptIn(folder: string): string[] {
  try {
    return readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.tsx?$/.test(name))
      .map((name) => join(folder, name));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

function filesOf(texts: Record<string, string>): Files {
  return new Map(Object.entries(texts));
}
