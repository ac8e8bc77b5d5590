/** The references cover what the entry points export, as the compiler sees it. Add what is missing to `infra/sdk-reference.ts`. */
import { join } from 'node:path';
import ts from 'typescript';
import { describe, expect, test } from 'vitest';
import { root, textOf } from '../../support/docs.ts';

const SOURCE = 'conclave-source';
const { exports } = JSON.parse(textOf('package.json')) as { exports: Record<string, { [SOURCE]?: string }> };
/** The lint plugin has a page of its own, which `test/eslint/linters.test.ts` holds to its rules. */
const entryPoints = Object.entries(exports).flatMap(([path, entry]) =>
  path === './eslint' ? [] : (entry[SOURCE] ?? []),
);
const testing = exports['./testing']?.[SOURCE] ?? '';
const program = ts.createProgram(
  entryPoints.map((path) => join(root, path)),
  { module: ts.ModuleKind.NodeNext, strict: true, types: [], lib: ['lib.es2023.d.ts'] },
);
const checker = program.getTypeChecker();

/** The types that a program fills in or calls. What a read returns is described by its type declaration alone. */
const mainTypes =
  /(Options|Filter|Spec|Input|Definition|Selection|Recipient|Context|Functions|Handle|Info)$|^(Fleet|Agent|TaskType|RunningTask|Conversation|Remote(Actor|Task|Snapshot))$/;
const sdkPage = oneLine(textOf('docs/reference/sdk.md'));
const testingPage = oneLine(textOf('docs/reference/testing.md'));

test.each(entryPoints)('the reference names every function, class and constant of %s', (path) => {
  const page = path === testing ? testingPage : sdkPage;
  const values = checker.getTypeOfSymbol(moduleAt(path)).getProperties();
  expect(values).not.toEqual([]);
  expect(values.map(({ name }) => name).filter((name) => !isNamed(name, page))).toEqual([]);
});

test.each(entryPoints.filter((path) => path !== testing))(
  'the reference describes every member of the main types of %s',
  (path) => {
    expect(membersIn(path, mainTypes)).not.toEqual([]);
    expect(undescribed(path, sdkPage)).toEqual([]);
  },
);

test('the reference of conclave/testing names every member and option of a simulation', () => {
  const members = membersIn(testing, /^Simulation(Options)?$/);
  expect(members).not.toEqual([]);
  expect(members.filter(([, { name }]) => !isNamed(name, testingPage)).map(([label]) => label)).toEqual([]);
});

describe('the comparison', () => {
  test('misses a row although another type has a member of that name', () => {
    const page = sdkPage.replace('`send(name, to, message)`', '');
    expect(undescribed('src/index.ts', page)).toContain('TaskContext.send');
  });
});

/** Many types have a `send` or a `signal`, so the page must have the member's own doc comment, unless that only refers to another. */
function undescribed(path: string, page: string): string[] {
  return membersIn(path, mainTypes).flatMap(([label, member]) => {
    // Each overload adds a part, and the page has only the first.
    const words = oneLine(member.getDocumentationComment(checker)[0]?.text ?? '');
    const isDescribed = words.startsWith('Like that of') || (words !== '' && page.includes(words));
    return isDescribed && isNamed(member.name, page) ? [] : [label];
  });
}

/** The public members, also inherited ones, of the exported types whose names match. */
function membersIn(path: string, types: RegExp): (readonly [label: string, member: ts.Symbol])[] {
  return checker
    .getExportsOfModule(moduleAt(path))
    .filter(({ name }) => types.test(name))
    .flatMap((type) =>
      checker
        .getDeclaredTypeOfSymbol(type)
        .getProperties()
        .filter(({ name }) => /^[a-z]/.test(name))
        .map((member) => [`${type.name}.${member.name}`, member] as const),
    );
}

function moduleAt(path: string): ts.Symbol {
  const file = program.getSourceFile(join(root, path));
  const symbol = file === undefined ? undefined : checker.getSymbolAtLocation(file);
  if (symbol === undefined) throw new Error(`${path} is not a module`);
  return symbol;
}

/** Whether the name begins a piece of code, or has a heading. */
function isNamed(name: string, page: string): boolean {
  return new RegExp(`(\`|#### (\\w+\\.)?)${name}\\b`).test(page);
}

function oneLine(text: string): string {
  return text.replaceAll('\\|', '|').replaceAll(/\s+/g, ' ');
}
