/** Names of tests, read from their sources: for `make mutants-check`. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { root } from './docs.ts';

const known = new Map<string, readonly string[]>();

/** The names of the tests that a file runs, including those from its tables or suites. */
export function namesIn(file: string): readonly string[] {
  let names = known.get(file);
  if (names === undefined) {
    const files = [file, ...besides(file)];
    names = files.flatMap((each) => namesOf(readFileSync(join(root, each), 'utf8'), each));
    known.set(file, names);
  }
  return names;
}

/** Fleet tests come from tables of behaviours, and both adapters of a port run the same suites. */
function besides(file: string): string[] {
  if (file === 'test/simulation/fleet/fleet.test.ts') return inFolder('test/simulation/behaviours', '.ts');
  if (file === 'test/conformance/nats.test.ts') return inFolder('test/conformance', '.suite.ts');
  return [];
}

function inFolder(folder: string, end: string): string[] {
  return readdirSync(join(root, folder))
    .filter((file) => file.endsWith(end))
    .map((file) => `${folder}/${file}`);
}

/** The titles passed to `test` or `it`, and the keys of tables whose values are `play(…)` calls. */
function namesOf(source: string, name: string): string[] {
  if (name.endsWith('.py')) return source.match(/(?<=^def )test_\w+/gm) ?? [];
  const names: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && /^(test|it)\b/.test(node.expression.getText(file))) {
      const [first] = node.arguments;
      if (first !== undefined && ts.isStringLiteralLike(first)) names.push(first.text);
    }
    if (ts.isPropertyAssignment(node) && ts.isStringLiteral(node.name)) {
      if (/^play\(/.test(node.initializer.getText(file))) names.push(node.name.text);
    }
    ts.forEachChild(node, visit);
  };
  const file = ts.createSourceFile(name, source, ts.ScriptTarget.Latest, true);
  visit(file);
  return names;
}
