/** `conclave config`: shows every key with its value and source, prints the file's schema, or validates a file. */
import type { Command } from 'commander';
import { configurationOf, type Configuration } from '../config/configuration.ts';
import { keyAt, keyPaths, variableOf, type KeyPath } from '../config/keys.ts';
import { layersOfFile, readLayers } from '../config/layers.ts';
import { sourceText } from '../config/source.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { hideLogins } from '../../lib/hide-login.ts';
import { looksSecret } from '../../nats/connection/secret-text.ts';
import { tableOf, type Cell } from '../output/output.ts';
import type { Printable } from '../output/styled.ts';
import { printAnswer, remark } from '../output/terminal.ts';
import { commandLineOf, sharedOptionsOf } from '../input/shared-options.ts';

interface Options {
  readonly all?: boolean;
  readonly schema?: boolean;
  readonly check?: string;
}

const help = `
Precedence, highest first: options, environment, file, NATS context, defaults. A context named by an
option or a variable overrides the file. The file is --config, else CONCLAVE_CONFIG, else
conclave.yaml, .yml or .json in the working folder, else in ~/.config/conclave ($XDG_CONFIG_HOME).`;

export function addConfig(program: Command): void {
  program
    .command('config')
    .description('show the configuration and where each value comes from, or check a file')
    .option('--all', 'include the variable and description of each key')
    .option('--schema', 'print the JSON Schema of the file')
    .option('--check <file>', 'only validate this file')
    .addHelpText('after', help)
    .action(config);
}

async function config({ all = false, schema = false, check }: Options, command: Command): Promise<void> {
  const { isJson } = sharedOptionsOf(command);
  if (schema) {
    printAnswer(true, fileSchema(), () => '');
    return;
  }
  if (check !== undefined) {
    const checked = configurationOf(await layersOfFile(check), { hasLogin: true });
    const given = keyPaths.filter((path) => checked.isGiven(path));
    printAnswer(
      isJson,
      { ok: true, file: check, keys: given },
      () => `${check} is valid: ${given.length} keys`,
    );
    if (!isJson) for (const warning of checked.warnings) remark(`conclave: ${warning}`);
    return;
  }
  const line = commandLineOf(command);
  const configuration = configurationOf(await readLayers(line), line);
  printAnswer(isJson, documentOf(configuration, all), () => textOf(configuration, all));
  if (!isJson) for (const warning of configuration.warnings) remark(`conclave: ${warning}`);
}

function documentOf(configuration: Configuration, isAll: boolean): object {
  const { file, warnings } = configuration;
  const keys = keyPaths.map((path) => {
    const { unit, reason } = keyAt(path);
    const { source } = configuration.entry(path);
    const more = isAll ? { variable: variableOf(path), reason } : {};
    const value = shownValue(configuration, path) ?? null;
    return { key: path, value, ...(unit === '' ? {} : { unit }), from: source, ...more };
  });
  return { file, keys, warnings };
}

function textOf(configuration: Configuration, isAll: boolean): Printable {
  const rows = keyPaths.map((path): Cell[] => {
    const { unit, reason } = keyAt(path);
    const row = [path, cellOf(shownValue(configuration, path)), unit];
    const from = sourceText(configuration.entry(path).source);
    return isAll ? [...row, from, variableOf(path), reason.replaceAll('`', '')] : [...row, from];
  });
  const titles = ['key', 'value', 'unit', 'from'];
  const file = configuration.file ?? 'none';
  return [tableOf(isAll ? [...titles, 'variable', 'meaning'] : titles, rows), `file: ${file}`];
}

const HIDDEN = '(hidden)';

/** Hides secrets, including a seed or credentials given where a path was expected. */
function shownValue(configuration: Configuration, path: KeyPath): unknown {
  const { value } = configuration.entry(path);
  if (value === undefined) return undefined;
  // A name without a password is a token.
  const isToken = path === 'nats.user' && configuration.given('nats.password') === undefined;
  if (keyAt(path).isSecret || isToken) return HIDDEN;
  if (typeof value === 'string') return looksSecret(value) ? HIDDEN : hideLogins(value);
  // The arguments of a program, or a label, may hold a URL with a password.
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, hideLogins(String(each))]));
}

function cellOf(value: unknown): Cell {
  if (value === undefined) return undefined;
  if (Array.isArray(value)) return value.join(',');
  if (typeof value === 'object' && value !== null)
    return Object.entries(value)
      .map(([key, each]) => `${key}=${String(each)}`)
      .join(',');
  return typeof value === 'string' || typeof value === 'number' ? value : JSON.stringify(value);
}

/** The JSON Schema of the configuration file, for editors and other validators. */
interface Group {
  readonly type: 'object';
  readonly additionalProperties: false;
  readonly properties: Record<string, object>;
}

const withPlaceholder = { type: 'string', pattern: '\\$\\{' };

export function fileSchema(): object {
  const root = group();
  root.properties['$schema'] = { type: 'string' };
  for (const path of keyPaths) {
    const { shape, fallback, unit, reason } = keyAt(path);
    const names = path.split('.');
    const name = names.pop() ?? '';
    names.reduce(groupAt, root).properties[name] = {
      description: unit === '' ? reason : `${reason} (${unit})`,
      anyOf: [shape.schema, withPlaceholder],
      ...(fallback === undefined ? {} : { default: fallback }),
    };
  }
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'Configuration of Conclave',
    ...root,
  };
}

function group(): Group {
  return { type: 'object', additionalProperties: false, properties: {} };
}

function groupAt(root: Group, name: string): Group {
  const made = root.properties[name] as Group | undefined;
  return made ?? (root.properties[name] = group());
}
