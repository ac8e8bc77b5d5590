/**
 * Reads the configuration sources without merging them. In order of precedence: options, environment variables, a NATS context
 * named by either, the file, and a context named by the file or selected in the `nats` command.
 */
import { devNull } from 'node:os';
import type { Parser } from '../input/values.ts';
import { quoted } from '../../lib/parse/parsed.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { serverUrls } from '../../nats/connection/server-urls.ts';
import { variable } from '../input/environment.ts';
import { findConfigFile } from './folders.ts';
import { isKeyPath, keyAt, keyPaths, variablesOf, type KeyPath } from './keys.ts';
import { readContext, selectedContext, type NatsContext } from './nats-context.ts';
import { located, type Given, type Layer } from './source.ts';

/** The configuration given on the command line. */
export interface CommandLine {
  readonly values: Layer;
  /** The `key=value` arguments of --set. */
  readonly sets: readonly string[];
  /** The argument of --config. */
  readonly file?: string;
  readonly hasContext: boolean;
  readonly hasLogin: boolean;
}

export interface Layers {
  readonly layers: readonly Layer[];
  readonly file: string | null;
  readonly context: NatsContext | null;
  readonly warnings?: readonly string[];
}

/** Throws `INVALID`, naming the source of the bad value. */
export async function readLayers(line: CommandLine): Promise<Layers> {
  const options = withLogins(new Map([...(await setValues(line.sets)), ...line.values]));
  const variables = withLogins(variableValues());
  const named = line.file ?? variable('CONCLAVE_CONFIG');
  const file = named ?? findConfigFile();
  // A file that a failed template left empty must not send the command to another fleet.
  const selectsFleet =
    named !== undefined && named !== devNull && !options.has('fleet') && !variables.has('fleet');
  const inFile = withLogins(
    file === null
      ? new Map()
      : (await import('./file.ts')).readConfigFile(file, { mayBeBlank: !selectsFleet }),
  );
  const warnings = selectsFleet && inFile.size === 0 ? [`${named} sets no key, so the fleet is default`] : [];
  const near = contextIn(line, [options, variables]);
  const context = near ?? contextIn(line, [inFile]) ?? selectedOf(line);
  const fromContext = withLogins(context?.values ?? new Map());
  const last = near === null ? [inFile, fromContext] : [fromContext, inFile];
  return { layers: [options, variables, ...last], file, context, warnings };
}

/** Reads a single file, for validation. */
export async function layersOfFile(file: string): Promise<Layers> {
  const { readConfigFile } = await import('./file.ts');
  return { layers: [withLogins(readConfigFile(file))], file, context: null };
}

/** Reads only the command line. */
export async function layersOfLine(line: CommandLine): Promise<Layers> {
  const options = withLogins(new Map([...(await setValues(line.sets)), ...line.values]));
  return { layers: [options], file: null, context: null };
}

function contextIn({ hasContext }: CommandLine, layers: readonly Layer[]): NatsContext | null {
  if (!hasContext) return null;
  for (const layer of layers) {
    const given = layer.get('context');
    if (given !== undefined) return readContext(String(given.value));
  }
  return null;
}

function selectedOf({ hasContext }: CommandLine): NatsContext | null {
  const name = hasContext ? selectedContext() : null;
  return name === null ? null : readContext(name);
}

function variableValues(): Layer {
  const found = new Map<KeyPath, Given>();
  for (const path of keyPaths) {
    for (const { variable: name, parse } of variablesOf(path)) {
      const text = variable(name);
      if (text === undefined || found.has(path)) continue;
      const read = (parse ?? keyAt(path).shape.parse)(path);
      found.set(path, {
        value: located(name, () => withOrWithoutQuotes(read, text)),
        source: { kind: 'variable', variable: name },
      });
    }
  }
  return found;
}

/** `docker run --env-file` keeps the quotes of `NAME="value"`. They are removed only if the value is invalid with them. */
function withOrWithoutQuotes(parse: Parser<unknown>, text: string): unknown {
  try {
    return parse(text);
  } catch (error) {
    const inner = /^(["'])(.*)\1$/s.exec(text.trim())?.[2];
    if (inner === undefined) throw error;
    return parse(inner);
  }
}

async function setValues(sets: readonly string[]): Promise<Layer> {
  const found = new Map<KeyPath, Given>();
  for (const each of sets) {
    const at = each.indexOf('=');
    const path = each.slice(0, Math.max(at, 0));
    if (at < 1) throw invalidField('set', `must be key=value, not ${quoted(each)}`);
    if (!isKeyPath(path))
      throw invalidField(path, `${(await import('./file.ts')).unknownKeyText(path)} (--set)`);
    const value = located('--set', () => keyAt(path).shape.parse(path)(each.slice(at + 1)));
    found.set(path, { value, source: { kind: 'option', option: '--set' } });
  }
  return found;
}

/** Moves credentials from a server URL into their own keys, with the same source. */
function withLogins(layer: Layer): Layer {
  const given = layer.get('servers');
  if (given === undefined) return layer;
  const { servers, login } = serverUrls(given.value as readonly string[]);
  const { user, pass, token } = login;
  const inUrl = { 'nats.user': user, 'nats.password': pass, 'nats.token': token } as const;
  const found = new Map(layer).set('servers', { value: servers, source: given.source });
  for (const [path, value] of Object.entries(inUrl)) {
    if (value === undefined || !isKeyPath(path)) continue;
    if (layer.has(path)) throw invalidField(path, 'is also part of a URL in servers; remove one of the two');
    found.set(path, { value, source: given.source });
  }
  return found;
}
