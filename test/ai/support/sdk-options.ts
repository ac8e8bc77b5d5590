/** The options of the SDK's calls, read from its type declarations. */
import { readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

const require = createRequire(import.meta.url);

export function sdkOptions(): string[] {
  const ts = require('typescript');
  const folder = dirname(process.env['AI_PACKAGE'] ?? require.resolve('ai'));
  const files = readdirSync(folder).flatMap((name) => (name.endsWith('.d.ts') ? join(folder, name) : []));
  const program = ts.createProgram(files, { noResolve: true, lib: ['lib.es5.d.ts'], types: [] });
  const checker = program.getTypeChecker();
  const statements = files.flatMap((file) => program.getSourceFile(file).statements);
  const named = (name) => statements.find((each) => each.name?.text === name);
  const declarations = [
    ...['generateText', 'streamText'].map((name) => (named(`${name}Internal`) ?? named(name)).parameters[0]),
    ...['ToolLoopAgentSettings', 'AgentStreamParameters'].map(named),
  ];
  // A part whose type comes from another package is `any` here, and would swallow a whole intersection.
  const namesIn = (node) =>
    ts.isIntersectionTypeNode(node)
      ? node.types.flatMap(namesIn)
      : checker.getPropertiesOfType(checker.getTypeFromTypeNode(node)).map(({ name }) => name);
  return [...new Set<string>(declarations.flatMap(({ type }) => namesIn(type)))].sort();
}
