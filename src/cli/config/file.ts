/**
 * Reads the configuration file (YAML, which includes JSON), keeping each value's line number. A value is parsed from its text, like
 * a flag or a variable, because YAML would turn `50.000` into 50 and `007` into 7. All errors are reported together.
 */
import { dirname, resolve } from 'node:path';
import {
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  type Document,
  type Pair,
  type YAMLError,
} from 'yaml';
import {
  ConclaveError,
  invalidField,
  invalidFields,
  PROBLEMS_MAX,
  type FieldProblem,
} from '../../domain/base/errors.ts';
import { fileBytesMax, readText } from '../../files/read-file.ts';
import { truncated } from '../../lib/cut-text.ts';
import { nearName, unknownText } from '../../wire/validation/unknown-name.ts';
import { oneLine } from '../input/values.ts';
import { expanded } from './folders.ts';
import { isKeyPath, keyAt, keyPaths, type KeyPath } from './keys.ts';
import type { Given, Layer } from './source.ts';
import { variable } from '../input/environment.ts';

/** Limit on the keys that an error message lists. */
const LISTED_MAX = 16;

/** Throws `INVALID` listing every problem, or `TOO_LARGE`. */
export function readConfigFile(file: string, { mayBeBlank = true } = {}): Layer {
  const lines = new LineCounter();
  const text = readText({ field: 'config', path: file, bytesMax: fileBytesMax.configuration });
  if (!mayBeBlank && text.trim() === '')
    throw invalidField(
      'config',
      `names the file ${file}, which is empty; to use the fleet default, write "fleet: default" in it`,
    );
  const comment = /^\s*(?:\/\/|\/\*)/.exec(text);
  if (comment !== null)
    throw invalidField(
      'config',
      `names the file ${file}, which starts with a ${comment[0].trim()} comment; a comment must start with #`,
    );
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false });
  // YAML drops an unknown tag, which would cut the start off a value like `!a b`.
  const broken = document.errors[0] ?? document.warnings.find(({ code }) => code === 'TAG_RESOLVE_FAILED');
  if (broken !== undefined) {
    const { line } = lines.linePos(broken.pos[0]);
    const cause = syntaxCause(broken, text.split('\n')[line - 1] ?? '');
    throw invalidField('config', `names the file ${file}, which is not valid YAML: line ${line}: ${cause}`);
  }
  const reading: Reading = { file, document, lines, values: new Map(), problems: [] };
  const { contents } = document;
  if (isMap(contents)) readMap(reading, contents.items, '');
  else if (!isEmpty(contents))
    throw invalidField(
      'config',
      `names the file ${file}, which must be a map of keys (fleet, servers, nats, agent, …)`,
    );
  if (reading.problems.length > 0) throw invalidFields(reading.problems.slice(0, PROBLEMS_MAX));
  return reading.values;
}

/** The parser's messages quote the text after a colon or "sequence". That part is removed, since it may be a password. */
function syntaxCause({ code, message }: YAMLError, line: string): string {
  if (code === 'MULTIPLE_DOCS') return 'a second document starts here; the file must hold only one';
  if (code === 'TAG_RESOLVE_FAILED') return 'a value that starts with ! needs quotes';
  if (code === 'BAD_DQ_ESCAPE') return 'invalid escape in double quotes; use single quotes';
  if (code === 'RESOURCE_EXHAUSTION') return 'it is nested too deeply';
  if (/:\u00a0|^ *\u00a0/.test(line))
    return 'it has a no-break space (U+00A0); replace it with an ordinary space';
  if (line.startsWith('```')) return 'remove the Markdown code fence';
  const hint = /[[{].*\$\{/.test(line) ? '; inside [ ] or { }, a value with ${NAME} needs quotes' : '';
  return `${oneLine(message).replace(/: .*/, '')}${hint}`;
}

interface Reading {
  readonly file: string;
  readonly document: Document;
  readonly lines: LineCounter;
  readonly values: Map<KeyPath, Given>;
  readonly problems: FieldProblem[];
}

function readMap(reading: Reading, items: readonly Pair[], prefix: string): void {
  for (const { key, value } of items) {
    const path = `${prefix}${keyText(key)}`;
    // Editors find the schema of a JSON file under this key.
    if (path === '$schema') continue;
    const line = lineOf(reading, key);
    try {
      readEntry(reading, path, { node: value, line });
    } catch (error) {
      if (!(error instanceof ConclaveError)) throw error;
      for (const { field, message } of error.fields)
        reading.problems.push({ field, message: `${message} (${reading.file}:${line})` });
    }
  }
}

function readEntry(
  reading: Reading,
  path: string,
  at: { readonly node: unknown; readonly line: number },
): void {
  const { file, values } = reading;
  const node = resolved(reading, path, at.node);
  if (isKeyPath(path)) {
    if (values.has(path)) throw invalidField(path, 'is set twice');
    const value = valueOf(reading, path, node);
    const isPath = keyAt(path).shape.isPath === true && typeof value === 'string';
    values.set(path, {
      value: isPath ? resolve(dirname(file), expanded(value)) : value,
      source: { kind: 'file', file, line: at.line },
    });
  } else if (!isGroup(path)) throw unknownKey(path);
  else if (isMap(node)) readMap(reading, node.items, `${path}.`);
  else if (!isEmpty(node)) throw invalidField(path, `must be a map of ${keysBelow(`${path}.`)}`);
}

/** In `password:secret`, or after a comma inside `{ }`, YAML takes part of a secret for a key. */
function unknownKey(path: string): ConclaveError {
  const [name = '', ...rest] = path.split(':');
  if (rest.length > 0) return invalidField(truncated(name, 60), 'needs a space after its colon');
  if (!path.includes('@')) return invalidField(truncated(path, 60), unknownKeyText(path));
  return invalidField('config', 'has part of a URL as a key; put the URL in quotes');
}

function valueOf(reading: Reading, path: KeyPath, node: unknown): unknown {
  const { shape } = keyAt(path);
  const textOf = (each: unknown): string => scalarText(path, resolved(reading, path, each));
  const mapValueOf = (each: unknown): string => {
    const value = resolved(reading, path, each);
    return shape.hasListValues === true && isSeq(value) ? value.items.map(textOf).join() : textOf(value);
  };
  if (isSeq(node) && shape.fromList !== undefined) return shape.fromList(path, node.items.map(textOf));
  if (isMap(node) && shape.fromMap !== undefined)
    return shape.fromMap(
      path,
      node.items.map(({ key, value }) => [keyText(key), mapValueOf(value)]),
    );
  return shape.parse(path)(textOf(node));
}

function scalarText(path: KeyPath, node: unknown): string {
  const { shape, isSecret } = keyAt(path);
  if (isEmpty(node)) throw invalidField(path, `has no value; it must be ${shape.allowed}`);
  if (!isScalar(node))
    throw invalidField(path, `must be ${shape.allowed}, but has a ${isSeq(node) ? 'list' : 'map'} here`);
  if (typeof node.value === 'string') return expandPlaceholders(path, node.value);
  // A formatter or template engine would change such a secret unnoticed, for example by dropping a leading zero.
  if (isSecret)
    throw invalidField(
      path,
      `must be a string, but YAML reads it as a ${typeof node.value}; put it in quotes`,
    );
  return node.source ?? '';
}

function resolved({ document }: Reading, path: string, node: unknown): unknown {
  if (!isAlias(node)) return node;
  const target = node.resolve(document);
  if (target !== undefined) return target;
  throw invalidField(path, 'starts with *, which YAML reads as an alias; put the value in quotes');
}

function keyText(key: unknown): string {
  return isScalar(key) ? (key.source ?? '') : '(a key that is not a name)';
}

function lineOf({ lines }: Reading, key: unknown): number {
  return lines.linePos((key as { readonly range?: readonly number[] } | null)?.range?.[0] ?? 0).line;
}

/** Matches `key:` without a value. */
function isEmpty(node: unknown): boolean {
  return node === null || node === undefined || (isScalar(node) && node.value === null);
}

function isGroup(path: string): boolean {
  return keyPaths.some((each) => each.startsWith(`${path}.`));
}

/** The error text for an unknown key, from any source. */
export function unknownKeyText(path: string): string {
  const names = [...keyPaths, ...new Set(keyPaths.map((each) => each.split('.')[0] ?? ''))];
  const letters = (name: string): string => name.toLowerCase().replaceAll(/[\s_-]/g, '');
  const same = names.find((name) => letters(name) === letters(path));
  if (same !== undefined) return `is unknown; did you mean ${same}?`;
  if (nearName(path, names) !== null) return unknownText(path, names);
  return `is unknown; the keys are ${keysBelow(path.replace(/[^.]*$/, ''))}`;
}

/** Lists the keys and groups directly below a prefix. */
function keysBelow(prefix: string): string {
  const below = keyPaths.filter((path) => path.startsWith(prefix)).map((path) => path.slice(prefix.length));
  const all = [...new Set((below.length === 0 ? keyPaths : below).map((path) => path.split('.')[0] ?? ''))];
  const rest = all.length > LISTED_MAX ? ' and more (see conclave config)' : '';
  return `${all.slice(0, LISTED_MAX).join(', ')}${rest}`;
}

// Expands environment variables in the values of the configuration file.

/** Set for each attempt of a `--run` program, so they are left for that program's shell. */
const attemptVariables = /^CONCLAVE_(?:TASK_\w+|ATTEMPT(?:_TOKEN)?|FENCING_TOKEN)$/;

/** Replaces `${NAME}` and `${NAME:-default}`; `$${` stands for a literal `${`. Throws `INVALID` if a variable is unset or empty. */
function expandPlaceholders(field: string, text: string): string {
  return text.replaceAll(
    /\$\$\{|\$\{([A-Za-z_]\w*)(?::?-([^{}]*)|:?\?[^{}]*)?\}/g,
    (whole, name: string | undefined, fallback: string | undefined) => {
      if (name === undefined) return '${';
      if (field === 'agent.run' && attemptVariables.test(name)) return whole;
      const value = variable(name) ?? fallback;
      if (value !== undefined) return value;
      throw invalidField(
        field,
        `uses the variable ${name}, which is unset or empty; set it, or write $\${ for a literal \${`,
      );
    },
  );
}
