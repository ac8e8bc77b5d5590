/**
 * Reads the configuration file (YAML, which includes JSON), keeping each value's line number. All errors are reported
 * together, each with file, line, key, allowed values and, for an unknown key, a suggestion.
 */
import { dirname, resolve } from 'node:path';
import { truncated } from '../../lib/cut-text.ts';
import { Check } from '../../wire/schema.ts';
import {
  isAlias,
  isMap,
  isScalar,
  LineCounter,
  parseDocument,
  type Document,
  type Node,
  type Pair,
} from 'yaml';
import { ConclaveError, invalidField, invalidFields, type FieldProblem } from '../../domain/model/errors.ts';
import { nearName, unknownText } from '../../wire/unknown-name.ts';
import { readNamed } from '../input/named-files.ts';
import { oneLine } from '../input/values.ts';
import { expanded } from './folders.ts';
import { isKeyPath, keyAt, keyPaths, type KeyPath } from './keys.ts';
import type { Given, Layer } from './source.ts';

/** Limit on the keys that an error message lists. */
const LISTED_MAX = 16;

/** Throws `INVALID` listing every problem. */
export function readConfigFile(file: string): Layer {
  const lines = new LineCounter();
  const document = parseDocument(readNamed('config', file), { lineCounter: lines, prettyErrors: false });
  const broken = document.errors[0];
  if (broken !== undefined) {
    const { line } = lines.linePos(broken.pos[0]);
    throw invalidField(
      'config',
      `names the file ${file}, which is no YAML: line ${line}: ${oneLine(broken.message)}`,
    );
  }
  const reading: Reading = { file, document, lines, values: new Map(), problems: [] };
  const { contents } = document;
  if (isMap(contents)) readMap(reading, contents.items, '');
  else if (!isNothing(contents))
    throw invalidField(
      'config',
      `names the file ${file}, which must be a map of keys (fleet, servers, nats, agent, …)`,
    );
  if (reading.problems.length > 0) throw invalidFields(reading.problems);
  return reading.values;
}

interface Reading {
  readonly file: string;
  readonly document: Document;
  readonly lines: LineCounter;
  readonly values: Map<KeyPath, Given>;
  readonly problems: FieldProblem[];
}

function readMap(reading: Reading, items: readonly Pair[], above: string): void {
  for (const { key, value } of items) {
    const path = `${above}${isScalar(key) ? String(key.value) : String(key)}`;
    const line = lineOf(reading, key);
    const content = isAlias(value) ? value.resolve(reading.document) : value;
    if (isKeyPath(path)) readValue(reading, path, { content, line });
    else if (!isGroup(path)) complain(reading, { path, line, message: unknownKeyText(path) });
    else if (isMap(content)) readMap(reading, content.items, `${path}.`);
    else if (!isNothing(content))
      complain(reading, { path, line, message: `must be a map of ${known(`${path}.`)}` });
  }
}

function readValue(
  reading: Reading,
  path: KeyPath,
  at: { readonly content: unknown; readonly line: number },
): void {
  const { shape } = keyAt(path);
  const { line } = at;
  const given: unknown = at.content === null ? null : (at.content as Node).toJS(reading.document);
  const wrong = (): void => {
    complain(reading, { path, line, message: `must be ${shape.allowed}, not ${shown(path, given)}` });
  };
  if (!Check(shape.schema, given)) {
    wrong();
    return;
  }
  try {
    const value = shape.fromFile?.(given) ?? given;
    const isPath = shape.isPath === true && typeof value === 'string';
    reading.values.set(path, {
      value: isPath ? resolve(dirname(reading.file), expanded(value)) : value,
      source: { kind: 'file', file: reading.file, line },
    });
  } catch (error) {
    if (!(error instanceof ConclaveError)) throw error;
    wrong();
  }
}

function complain(
  { file, problems }: Reading,
  of: { readonly path: string; readonly line: number; readonly message: string },
): void {
  problems.push({ field: of.path, message: `${of.message} (${file}:${of.line})` });
}

function shown(path: KeyPath, given: unknown): string {
  return keyAt(path).isSecret ? 'what is there' : truncated(JSON.stringify(given), 60);
}

function lineOf({ lines }: Reading, key: unknown): number {
  const { range } = key as { readonly range?: readonly number[] };
  return lines.linePos(range?.[0] ?? 0).line;
}

/** Matches `key:` without a value. */
function isNothing(content: unknown): boolean {
  return content === null || content === undefined || (isScalar(content) && content.value === null);
}

function isGroup(path: string): boolean {
  return keyPaths.some((each) => each.startsWith(`${path}.`));
}

/** The error text for an unknown key, from any source. */
export function unknownKeyText(path: string): string {
  if (nearName(path, keyPaths) !== null) return unknownText(path, keyPaths);
  return `is unknown; known are ${known(path.replace(/[^.]*$/, ''))}`;
}

/** Lists the keys and groups directly below a prefix. */
function known(prefix: string): string {
  const below = keyPaths.filter((path) => path.startsWith(prefix)).map((path) => path.slice(prefix.length));
  const all = [...new Set((below.length === 0 ? keyPaths : below).map((path) => path.split('.')[0] ?? ''))];
  const rest = all.length > LISTED_MAX ? ' and more (conclave config)' : '';
  return `${all.slice(0, LISTED_MAX).join(', ')}${rest}`;
}
