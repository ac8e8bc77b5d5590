/**
 * Contexts of the NATS command (https://github.com/nats-io/natscli): files `nats/context/<name>.json` in the user's
 * configuration folder, one of which `nats/context.txt` may name as the selected one. Conclave only reads them.
 */
import { accessSync, constants, existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { fileBytesMax, readText } from '../../files/read-file.ts';
import { quoted } from '../../lib/parse/parsed.ts';
import { readJson } from '../input/json-input.ts';
import { configFolder, expanded } from './folders.ts';
import { keyAt, type KeyPath } from './keys.ts';
import { located, type Given, type Layer, type Source } from './source.ts';

export interface NatsContext {
  readonly values: Layer;
  /** Warnings about fields that affect the connection but that Conclave does not support. */
  readonly warnings: readonly string[];
}

const fields: Readonly<Record<string, KeyPath>> = {
  url: 'servers',
  user: 'nats.user',
  password: 'nats.password',
  token: 'nats.token',
  creds: 'nats.creds',
  nkey: 'nats.nkey',
  user_jwt: 'nats.jwt',
  user_seed: 'nats.seed',
  cert: 'nats.tlsCert',
  key: 'nats.tlsKey',
  ca: 'nats.tlsCa',
  tls_first: 'nats.tlsFirst',
  jetstream_domain: 'nats.jetstreamDomain',
  inbox_prefix: 'nats.inboxPrefix',
};

/** Unsupported fields. Ignoring them may connect to a different server, or to none. */
const missed = ['nsc', 'jetstream_api_prefix', 'socks_proxy', 'windows_cert_store', 'windows_cert_match'];

/** The name of the selected context, or null. */
export function selectedContext(): string | null {
  const path = join(configFolder('nats'), 'context.txt');
  try {
    accessSync(path, constants.R_OK);
  } catch {
    // No context is selected, or the folder is another user's.
    return null;
  }
  const name = readText({ field: 'context', path, bytesMax: fileBytesMax.configuration }).trim();
  return name === '' ? null : name;
}

/** Throws `INVALID`, naming the context and its file. */
export function readContext(name: string): NatsContext {
  const file = fileOf(name);
  const content = parsed(name, file);
  const source: Source = { kind: 'context', context: basename(name, '.json'), file };
  const values = new Map<KeyPath, Given>();
  for (const [field, path] of Object.entries(fields)) {
    const given = content[field];
    if (!hasContent(given)) continue;
    const value = located(`${field} of context ${name}, ${file}`, () => valueOf(path, given));
    values.set(path, { value, source });
  }
  const warnings = missed
    .filter((field) => hasContent(content[field]))
    .map((field) => `context ${name} has ${field}, which Conclave does not support and ignores (${file})`);
  return { values, warnings };
}

function fileOf(name: string): string {
  if (/\.json$/i.test(name) && existsSync(name)) return name;
  if (name.includes('..') || name.includes('/'))
    throw invalidField('context', `must be the name of a context of the NATS command, not ${quoted(name)}`);
  const file = join(configFolder('nats'), 'context', `${name}.json`);
  if (existsSync(file)) return file;
  const known = contextNames();
  const hint = known.length === 0 ? 'there are no contexts' : `the contexts are ${known.join(', ')}`;
  throw invalidField(
    'context',
    `names ${name}, but ${file} does not exist; ${hint}; pass --no-context to use none`,
  );
}

function contextNames(): string[] {
  try {
    const all = readdirSync(join(configFolder('nats'), 'context'));
    return all.filter((each) => each.endsWith('.json')).map((each) => basename(each, '.json'));
  } catch {
    // Without the folder there are no contexts.
    return [];
  }
}

function parsed(name: string, file: string): Readonly<Record<string, unknown>> {
  const content = readJson({ field: 'context', path: file, bytesMax: fileBytesMax.configuration });
  if (isRecord(content)) return content;
  throw invalidField('context', `names ${name}, whose file ${file} must be a JSON object`);
}

function valueOf(path: KeyPath, given: unknown): unknown {
  const { shape } = keyAt(path);
  if (typeof given !== 'string' && typeof given !== 'boolean')
    throw invalidField(path, `must be ${shape.allowed}`);
  const value = shape.parse(path)(String(given));
  return shape.isPath === true && typeof value === 'string' ? expanded(value) : value;
}

function hasContent(value: unknown): boolean {
  return value !== undefined && value !== null && value !== '' && value !== false;
}
