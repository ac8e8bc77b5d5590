/** Type-checks the examples in the doc comments. `examples/reference/names.ts` has the names that they use. */
import { join } from 'node:path';
import ts from 'typescript';
import { checker, entryPoints, moduleOf, program, root } from './declarations.ts';

const scopeFile = join(root, 'examples', 'reference', 'names.ts');
const options: ts.CompilerOptions = {
  ...program.getCompilerOptions(),
  customConditions: ['conclave-source'],
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  rootDir: root,
  types: ['node'],
};

/** The compiler's complaints, each after the code that it is about. */
export function problemsIn(examples: readonly string[]): string[] {
  const text = [
    ts.sys.readFile(scopeFile),
    'void async function () {',
    ...entryPoints.map(
      (entryPoint) => `const { ${valuesOf(entryPoint).join(', ')} } = await import('${entryPoint}'); {`,
    ),
    ...examples.map((example) => `void async function () {\n${example}\n};`),
    '}'.repeat(entryPoints.length + 1),
  ].join('\n');
  const file = ts.createSourceFile(scopeFile, text, {
    languageVersion: ts.ScriptTarget.Latest,
    impliedNodeFormat: ts.ModuleKind.ESNext,
  });
  const host = ts.createCompilerHost(options);
  const checked = ts.createProgram([scopeFile], options, {
    ...host,
    // The package's sources are parsed already.
    getSourceFile: (path, ...rest) =>
      path === scopeFile ? file : (program.getSourceFile(path) ?? host.getSourceFile(path, ...rest)),
  });
  return [...checked.getSyntacticDiagnostics(file), ...checked.getSemanticDiagnostics(file)].map(
    ({ start = 0, length = 0, messageText }) =>
      `${text.slice(start, start + length)}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`,
  );
}

function valuesOf(entryPoint: string): string[] {
  return checker
    .getTypeOfSymbol(moduleOf(entryPoint))
    .getProperties()
    .map(({ name }) => name);
}
