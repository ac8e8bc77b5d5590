/** What an editor strikes out in a program that uses the packaged declarations, according to TypeScript's language service. */
import { join } from 'node:path';
import ts from 'typescript';
import { expect, onTestFinished, test } from 'vitest';
import { root } from '../support/docs.ts';
import { execa } from 'execa';
import { pathToFileURL } from 'node:url';

/** Inside the package, the name `conclave` resolves to its built declarations. */
const file = join(root, 'program.mts');
/** `DiagnosticTag.Deprecated` in the Language Server Protocol. */
const DEPRECATED_TAG = 2;
const prelude = `import { declareActor, defineActor, defineTask, defineWorkflow } from 'conclave';
const state = () => ({ count: 0 });
`;
let [text, version] = ['', 0];
const service = ts.createLanguageService({
  ...ts.sys,
  useCaseSensitiveFileNames: () => true,
  getScriptFileNames: () => [file],
  getScriptVersion: (name) => (name === file ? String(version) : ''),
  getScriptSnapshot: (name) =>
    ts.ScriptSnapshot.fromString(name === file ? text : (ts.sys.readFile(name) ?? '')),
  getCompilationSettings: () => ({
    module: ts.ModuleKind.NodeNext,
    strict: true,
    skipLibCheck: true,
    types: ['node'],
  }),
  getDefaultLibFileName: ts.getDefaultLibFilePath,
});

function open(code: string): void {
  [text, version] = [prelude + code, version + 1];
  expect(service.getSemanticDiagnostics(file).map(({ messageText }) => messageText)).toEqual([]);
}

function struckIn(code: string): string[] {
  open(code);
  const struck = service.getSuggestionDiagnostics(file).filter(({ reportsDeprecated }) => reportsDeprecated);
  return [...new Set(struck.map(({ start, length }) => text.slice(start, start + length)))];
}

const waits =
  'step, sleep, call, ask, receive, accept, request, start, send, outcome, cancel, cancelReminder';

test.each([
  [`defineTask('a').handle((_, { ${waits} }) => null)`, waits],
  [`defineTask('a', { values: 'exact' }).handle((_, { ${waits} }) => null)`, waits],
  ["defineTask('a').handle((_, context) => [context.step])", 'step'],
  ["defineTask('a').handle((_, context) => context.step('a', () => 1))", 'step'],
  ["defineTask('a').handle((_, context) => context.sleep('a', 1))", 'sleep'],
])('%s has %s struck out', (code, names) => {
  expect(struckIn(code)).toEqual(names.split(', '));
});

test.each([
  "defineActor('a', { state, methods: { add: ({ state }) => state.count } })",
  "declareActor('a', { state, methods: { add: {} } })",
  "defineActor('a', { strict: true, state, methods: { add: ({ state, step }) => step('a', () => state.count) } })",
  "defineActor('a', { strict: false, state, methods: { add: ({ state }) => state.count } })",
  "declareActor('a', { strict: true, state, methods: { add: {} } }).handle({ add: ({ step }) => step('a', () => 1) })",
  `defineWorkflow('a', { cleanup: false }).handle((_, { ${waits} }) => null)`,
  `defineWorkflow('a', { values: 'json' }).handle((_, { ${waits} }) => null)`,
  "defineTask('a').handle((_, { save, saved, signal, log }) => save('a', 1), { onFailure: (_, { step }) => null })",
])('%s has nothing struck out', (code) => {
  expect(struckIn(code)).toEqual([]);
});

/** Asks the language server of TypeScript 7, as an editor does. Returns the texts that it strikes out. */
async function struckByServer(code: string): Promise<string[]> {
  const tsc = join(root, 'node_modules/typescript-native/bin/tsc');
  const server = execa(tsc, ['--lsp', '--stdio'], { reject: false, buffer: false });
  onTestFinished(async () => {
    server.stdin.end();
    await server;
  });
  const send = (message: object): void => {
    const json = JSON.stringify({ jsonrpc: '2.0', ...message });
    server.stdin.write(`Content-Length: ${Buffer.byteLength(json)}\r\n\r\n${json}`);
  };
  const uri = pathToFileURL(file).href;
  const capabilities = { textDocument: { diagnostic: { tagSupport: { valueSet: [DEPRECATED_TAG] } } } };
  send({ id: 'start', method: 'initialize', params: { processId: null, rootUri: null, capabilities } });
  let unread = '';
  for await (const chunk of server.stdout.setEncoding('latin1').iterator({ destroyOnReturn: false })) {
    unread += chunk;
    for (let head; (head = /^Content-Length: (\d+)\r\n\r\n/.exec(unread)) !== null;) {
      const end = head[0].length + Number(head[1]);
      if (unread.length < end) break;
      const { id, method, result } = JSON.parse(unread.slice(head[0].length, end));
      unread = unread.slice(end);
      if (method !== undefined && id !== undefined) send({ id, result: null });
      else if (id === 'start') {
        send({ method: 'initialized', params: {} });
        const textDocument = { uri, languageId: 'typescript', version: 1, text: code };
        send({ method: 'textDocument/didOpen', params: { textDocument } });
        send({ id: 'ask', method: 'textDocument/diagnostic', params: { textDocument: { uri } } });
      } else if (id === 'ask') {
        server.stdout.resume();
        return result.items
          .filter(({ tags }) => tags?.includes(DEPRECATED_TAG))
          .map(
            ({ range: { start, end } }) =>
              `${start.line}: ${code.split('\n')[start.line].slice(start.character, end.character)}`,
          );
      }
    }
  }
  throw new Error('the language server has ended');
}

test('TypeScript 7 strikes out the same', async () => {
  const lines = [
    prelude.replaceAll('\n', ' '),
    "defineActor('a', { state, methods: {} });",
    "defineTask('a').handle((_, { step, save }) => step('a', () => save('a', 1)));",
    "defineTask('a', { defaults: { priority: 9 }, approval: { panel: ['dns'], people: ['ada'] } });",
    "declareActor('a', { strict: true, state, methods: {} });",
  ];
  expect([...new Set(await struckByServer(lines.join('\n')))]).toEqual(['2: step']);
});
