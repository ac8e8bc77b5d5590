/**
 * The reference of docs/reference/sdk.md: every function, method and option that programs use, in the words of its docstring, with an
 * example from `examples/sdk.test.ts` for each call. What has no words or no example is an error.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';

const root = join(import.meta.dirname, '..');
const examplesFile = 'examples/sdk.test.ts';

/** Where the declarations are. */
const sources = [
  'src/sdk/join.ts',
  'src/sdk/connect.ts',
  'src/sdk/fleet.ts',
  'src/sdk/calls.ts',
  'src/sdk/agent.ts',
  'src/sdk/task.ts',
  'src/sdk/task-type.ts',
  'src/sdk/options.ts',
  'src/sdk/proposal.ts',
  'src/sdk/bulk.ts',
  'src/sdk/page.ts',
  'src/nats/connection/credentials.ts',
  'src/nats/connection/connection.ts',
  'src/runtime/agent/attempts.ts',
  'src/runtime/agent/running-task.ts',
];

/** What is called: a function, or all methods of a class or an interface, which the examples call by that name. */
const called: readonly (readonly [heading: string, ...(readonly [declaration: string, as: string])[]])[] = [
  ['To begin', ['joinFleet', ''], ['connectFleet', ''], ['defineTask', '']],
  ['A type of task', ['TaskType', 'type']],
  ['A fleet', ['Fleet', 'fleet']],
  ['A task that was submitted', ['TaskHandle', 'task']],
  ['An agent', ['Agent', 'agent']],
];

/** What is given, or handed over: objects, with the interfaces whose fields they have too. */
const given: readonly (readonly [heading: string, about: string, ...interfaces: string[]])[] = [
  ['Options of connectFleet', '', 'ConnectOptions', 'NatsAuth', 'BroughtConnections'],
  ['Options of joinFleet', 'All of `connectFleet` but `inboxPrefix`, and:', 'JoinOptions'],
  ['Options of defineTask', '', 'TaskTypeOptions'],
  ['What a handler gets: the task', '', 'RunningTask'],
  ['What a handler gets: the context', '', 'HandlerContext'],
  ['A task to submit', 'Behind a type and a payload, all others are its options.', 'TaskInput'],
  ['The approval of a task', '', 'TaskApproval', 'PeopleInput'],
  ['Filter of tasks', '', 'TaskFilter', 'TaskChoice', 'PageFilter'],
  ['Selection of cancelMany and retryMany', '', 'TaskSelection', 'TaskChoice'],
  ['Options of cancelMany and retryMany', '', 'BulkOptions'],
  ['A proposal', '', 'ProposalInput', 'PeopleInput'],
  ['What came of a proposal', '', 'ProposalResult'],
  ['Filter of proposals', '', 'ProposalFilter', 'PageFilter'],
  ['Filter of agents', '', 'AgentFilter'],
];

type Declaration = ts.InterfaceDeclaration | ts.ClassDeclaration | ts.FunctionDeclaration;

/** Markdown. Throws when something has no words, or no example. */
export function sdkReference(): string {
  const declarations = new Map(sources.flatMap(declarationsIn));
  const examples = examplesIn(readFileSync(join(root, examplesFile), 'utf8'));
  const missing: string[] = [];
  const named = (name: string): Declaration => {
    const found = declarations.get(name);
    if (found === undefined) throw new Error(`${name} is in none of the sources of the SDK's reference`);
    return found;
  };
  const wordsOf = (node: ts.Node, name: string): string => {
    const words = docOf(node);
    if (words === '') missing.push(`${name} has no docstring`);
    return words;
  };
  const call = (name: string, node: ts.Node): string => {
    const example = examples.get(name);
    if (example === undefined) missing.push(`${name} has no test in ${examplesFile}`);
    return `#### ${name}\n\n${wordsOf(node, name)}\n\n\`\`\`ts\n${example ?? ''}\n\`\`\``;
  };
  const table = (fields: readonly (readonly [string, ts.Node])[], of: string): string => {
    if (fields.length === 0) return '';
    const rows = fields.map(([name, node]) => `| \`${name}\` | ${inCell(wordsOf(node, `${of}.${name}`))} |`);
    return ['| field | meaning |', '| --- | --- |', ...rows].join('\n');
  };
  const calls = called.map(([heading, ...all]) => {
    const parts = all.map(([name, as]) => {
      const node = named(name);
      if (ts.isFunctionDeclaration(node)) return call(name, node);
      const methods = membersOf(node, isMethod).map(([method, at]) => call(`${as}.${method}`, at));
      return [docOf(node), table(membersOf(node, isField), name), ...methods].join('\n\n');
    });
    return `### ${heading}\n\n${parts.join('\n\n')}`;
  });
  const objects = given.map(([heading, about, ...names]) => {
    const fields = names.flatMap((name) => membersOf(named(name), isField));
    return `### ${heading}\n\n${about}\n\n${table(fields, names[0] ?? '')}`;
  });
  if (missing.length > 0) throw new Error(missing.join('\n'));
  return [...calls, ...objects].join('\n\n');
}

/** What all examples go on from. */
export function sdkStage(): string {
  const text = readFileSync(join(root, examplesFile), 'utf8');
  return /\/\/ What all examples go on from\.\n([\s\S]*?)\n\/\/ The end of it\./.exec(text)?.[1] ?? '';
}

function declarationsIn(path: string): [string, Declaration][] {
  const file = ts.createSourceFile(
    path,
    readFileSync(join(root, path), 'utf8'),
    ts.ScriptTarget.Latest,
    true,
  );
  return file.statements.flatMap((node) => {
    const isOne =
      ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node) || ts.isFunctionDeclaration(node);
    return isOne && node.name !== undefined ? [[node.name.text, node]] : [];
  });
}

/** Public ones, each once: of overloads the first, which has the words. */
function membersOf(node: Declaration, isWanted: (member: ts.Node) => boolean): [string, ts.Node][] {
  if (ts.isFunctionDeclaration(node)) return [];
  const members = new Map<string, ts.Node>();
  for (const member of node.members) {
    const { name } = member;
    if (name === undefined || !ts.isIdentifier(name) || !isWanted(member)) continue;
    // A setter and a getter are one field; either has the words.
    const known = members.get(name.text);
    if (known === undefined || docOf(known) === '') members.set(name.text, member);
  }
  return [...members];
}

function isMethod(member: ts.Node): boolean {
  return ts.isMethodDeclaration(member) || ts.isMethodSignature(member);
}

function isField(member: ts.Node): boolean {
  return (
    ts.isPropertyDeclaration(member) ||
    ts.isPropertySignature(member) ||
    ts.isGetAccessor(member) ||
    ts.isSetAccessor(member)
  );
}

function docOf(node: ts.Node): string {
  const [doc] = ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc);
  return (ts.getTextOfJSDocComment(doc?.comment) ?? '').trim();
}

function inCell(words: string): string {
  return words.replaceAll(/\s+/g, ' ').replaceAll('|', '\\|');
}

/** Test → its body, as it would stand in a program. */
function examplesIn(text: string): Map<string, string> {
  const tests = text.matchAll(/^test\('([^']+)', async \(\) => \{\n([\s\S]*?)\n\}\);$/gm);
  return new Map([...tests].map(([, name = '', body = '']) => [name, body.replaceAll(/^ {2}/gm, '')]));
}
