/** The modules that the packed package requires, all of which users' bundlers must resolve. */
import { readdirSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import { parseAst } from 'rolldown/parseAst';
import { expect, test } from 'vitest';
import { isRecord } from '../../src/domain/base/fields.ts';

const lib = join(import.meta.dirname, '../../dist/lib');

test('the package requires only its own files, Node modules and dependencies, and no computed worker path', () => {
  const calls = readdirSync(lib)
    // Only the users of `conclave/ai` have the optional package that it requires.
    .filter((file) => file.endsWith('.cjs') && file !== 'ai.cjs')
    .flatMap((file) => callsIn(parseAst(readFileSync(join(lib, file), 'utf8'))));
  const required = calls.flatMap(({ name, first }) =>
    name === 'require' && typeof first['value'] === 'string' ? first['value'] : [],
  );
  expect(required).toContain('node:worker_threads');
  expect(required).not.toContain('./ai.cjs');
  const packages = required
    .filter((file) => !file.startsWith('./') && !isBuiltin(file))
    .map((file) => file.split('/')[0]);
  expect(new Set(packages)).toEqual(new Set(['msgpackr', 'nats', 'pino', 'xstate']));
  const threads = calls.filter(
    ({ name, first }) => name === 'Worker' && first['type'] !== 'ObjectExpression',
  );
  expect(threads).toEqual([]);
});

interface Call {
  readonly name: unknown;
  /** Its first argument. */
  readonly first: Readonly<Record<string, unknown>>;
}

/** In the built package, Node's `Worker` is a member of its module. */
function nameOf({ name, property }: Readonly<Record<string, unknown>>): unknown {
  return isRecord(property) && property['name'] === 'Worker' ? 'Worker' : name;
}

/** Calls of functions and constructors in code: not in comments, nor in texts that become code. */
function callsIn(node: unknown, calls: Call[] = []): Call[] {
  if (typeof node !== 'object' || node === null) return calls;
  if (isRecord(node) && Array.isArray(node['arguments'])) {
    const { callee } = node;
    const [first] = node['arguments'] as readonly unknown[];
    if (isRecord(callee) && isRecord(first)) calls.push({ name: nameOf(callee), first });
  }
  for (const child of Object.values(node)) callsIn(child, calls);
  return calls;
}
