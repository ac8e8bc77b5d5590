/**
 * Options common to all commands: NATS address and credentials, fleet, timeout and output format. They may come before or
 * after the command's name, and the later position wins. An option can be bound to a configuration key. The configuration is
 * merged from all sources before a command runs.
 */
import { Option, type Command } from 'commander';
import { given } from '../../domain/base/fields.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { ConnectOptions } from '../../index.ts';
import { configurationOf, type Configuration } from '../config/configuration.ts';
import { keyAt, logLevels, type KeyPath, type ValueOf } from '../config/keys.ts';
import { layersOfLine, readLayers, type CommandLine } from '../config/layers.ts';
import { flag as booleanShape } from '../config/shapes.ts';
import { sourceText, type Given } from '../config/source.ts';
import { remark } from '../output/terminal.ts';
import { repeated, text, type Parser } from './values.ts';
import { lacksOffset, localTimeText, parseLocalTime, systemZone } from '../../lib/parse/local-time.ts';

const HEADING = 'Common options:';
const LOGIN_HEADING = 'NATS connection options, as in the nats command:';

export type LogLevel = (typeof logLevels)[number];

export type Login = Pick<
  ConnectOptions,
  'user' | 'pass' | 'token' | 'creds' | 'nkey' | 'jwt' | 'tls' | 'jetstreamDomain' | 'inboxPrefix'
>;

export interface SharedOptions {
  readonly servers: readonly string[];
  readonly onlyGivenServers: boolean;
  readonly fleet: string;
  /** How long a call is retried. */
  readonly timeoutMs: number;
  readonly isJson: boolean;
  readonly logLevel: LogLevel;
  readonly login: Login;
  /** Apart from the login, which `conclave up` replaces for its own server. */
  readonly encryption: Pick<ConnectOptions, 'encryptionKeys' | 'encryptionKeysFile'>;
  readonly sync: Pick<ConnectOptions, 'fsync' | 'fsyncSource'>;
  /** Only the settings that were given explicitly. */
  readonly settings: Partial<Settings>;
  /** Where each part of the login came from. */
  readonly loginSources: Readonly<Record<string, string>>;
}

/** `meaning` is the configuration key that the option sets, a parser for an option without a key, or null for a switch. */
type Definition = readonly [meaning: KeyPath | Parser<unknown> | null, flags: string, description: string];

const generalOptions: readonly Definition[] = [
  ['servers', '--servers <urls>', 'NATS servers, comma-separated'],
  ['fleet', '--fleet <name>', 'fleet name'],
  ['timeoutMs', '--timeout <duration>', 'how long to retry while no leader replies, like 30s'],
  [null, '--json', 'print JSON: one document, or a line per item for streams'],
  ['logLevel', '--log-level <level>', `level of the log on standard error: ${logLevels.join(', ')}`],
  [text('config', { min: 1, max: 4_096 }), '--config <file>', 'configuration file; see conclave config'],
  [
    repeated(text('set', { min: 1, max: 65_536 })),
    '--set <key=value>',
    'set a configuration key; may be repeated',
  ],
];

/** Shown only in the top-level help. */
const loginOptions: readonly Definition[] = [
  ['context', '--context <name>', 'context of the nats command (default: the selected one)'],
  [null, '--no-context', 'use no context'],
  ['nats.user', '--user <name>', 'user name; without a password, a token'],
  ['nats.password', '--password <text>', 'password; prefer NATS_PASSWORD'],
  ['nats.token', '--token <text>', 'token; prefer NATS_TOKEN'],
  ['nats.creds', '--creds <file>', 'credentials file: a JWT and its seed'],
  ['nats.nkey', '--nkey <file>', 'file with an nkey seed'],
  ['nats.tlsCert', '--tlscert <file>', 'client certificate'],
  ['nats.tlsKey', '--tlskey <file>', 'private key of the client certificate'],
  ['nats.tlsCa', '--tlsca <file>', 'CA certificates for verifying the server'],
  ['nats.tlsFirst', '--tlsfirst', "start TLS before the server's greeting"],
  ['nats.jetstreamDomain', '--js-domain <name>', 'JetStream domain of the ledger'],
  ['nats.inboxPrefix', '--inbox-prefix <text>', 'prefix of reply subjects'],
  ['onlyGivenServers', '--only-given-servers', 'ignore the servers that NATS advertises'],
  [null, '--no-login', 'ignore credentials that are not on the command line'],
];

/** The key that an option sets. */
export const keyOfOption: WeakMap<Option, KeyPath> = new WeakMap();

/** An option bound to a key uses that key's parser. */
function optionOf([meaning, flags, description]: Definition): Option {
  const option = new Option(flags, description);
  if (meaning === null) return option;
  if (typeof meaning === 'function') return option.argParser(meaning);
  keyOfOption.set(option, meaning);
  if (!option.required) return option;
  const { parse, parseOption = parse } = keyAt(meaning).shape;
  // The parser of a repeatable option also receives the accumulated value.
  return option.argParser(parseOption(option.name()));
}

/** A command's own options that set keys of the configuration. */
export function addKeyOptions(command: Command, definitions: readonly Definition[]): Command {
  for (const definition of definitions) command.addOption(optionOf(definition));
  return command;
}

/** Adds the shared options to the top-level program. */
export function addProgramOptions(program: Command): void {
  for (const definition of generalOptions) addShared(program, optionOf(definition));
  for (const definition of loginOptions) addShared(program, optionOf(definition).helpGroup(LOGIN_HEADING));
}

/** Adds the shared options to every command. A command's own option of the same name takes precedence. */
export function addSharedOptions(program: Command): void {
  for (const command of program.commands) {
    for (const definition of generalOptions) addShared(command, optionOf(definition).helpGroup(HEADING));
    for (const definition of loginOptions)
      addShared(command, optionOf(definition).helpGroup(HEADING).hideHelp());
    command.addHelpText('after', '\nNATS connection options: conclave --help');
    watchTimes(command);
  }
}

function addShared(command: Command, option: Option): void {
  if (command.options.some(({ long }) => long === option.long)) return;
  shared.add(option);
  command.addOption(option);
}

/** Distinguishes shared options from a command's own options of the same name. */
const shared = new WeakSet<Option>();
const configurations = new WeakMap<Command, Configuration>();

/** Commands that need no fleet must work with an invalid configuration. */
const alone: ReadonlySet<string> = new Set([
  'decode',
  'graph',
  'token',
  'completion',
  'config',
  'schema',
  'encryption',
]);

/** Builds a command's configuration before it runs. A command that only sometimes needs a fleet calls it again then. Throws `INVALID`. */
export async function configure(command: Command, needsFleet = !alone.has(command.name())): Promise<void> {
  const line = commandLineOf(command);
  const layers = await (needsFleet ? readLayers(line) : layersOfLine(line));
  const configuration = configurationOf(layers, line);
  configurations.set(command, configuration);
  if (!needsFleet || sharedOptionsOf(command).isJson) return;
  for (const warning of [...configuration.warnings, ...timeWarningsOf(command)])
    remark(`conclave: ${warning}`);
}

/** The configuration that `configure` built for the command. */
export function configurationFor(command: Command): Configuration {
  const configuration = configurations.get(command);
  if (configuration === undefined) throw new Error(`${command.name()} runs without a configuration`);
  return configuration;
}

export function sharedOptionsOf(command: Command): SharedOptions {
  const configuration = configurationFor(command);
  return {
    servers: configuration.value('servers'),
    onlyGivenServers: configuration.value('onlyGivenServers'),
    fleet: configuration.value('fleet'),
    timeoutMs: configuration.value('timeoutMs'),
    logLevel: configuration.value('logLevel'),
    isJson: runOptionsOf(command)['json'] === true,
    login: loginOf(configuration),
    encryption: given({
      encryptionKeys: configuration.given('encryptionKeys'),
      encryptionKeysFile: configuration.given('encryptionKeysFile'),
    }),
    sync: given({ fsync: configuration.given('fsync') }),
    settings: configuration.settings,
    loginSources: loginSources(configuration),
  };
}

function loginOf(configuration: Configuration): Login {
  const value = <P extends KeyPath>(path: P): ValueOf<P> | undefined => configuration.given(path);
  const user = value('nats.user');
  const pass = value('nats.password');
  const isName = user !== undefined && pass !== undefined;
  const files = given({
    certFile: value('nats.tlsCert'),
    keyFile: value('nats.tlsKey'),
    caFile: value('nats.tlsCa'),
    handshakeFirst: value('nats.tlsFirst') === true ? true : undefined,
  });
  return given({
    ...(isName ? { user, pass } : { token: value('nats.token') ?? user }),
    creds: value('nats.creds'),
    nkey: value('nats.nkey') ?? value('nats.seed'),
    jwt: value('nats.jwt'),
    tls: Object.keys(files).length === 0 ? undefined : files,
    jetstreamDomain: value('nats.jetstreamDomain'),
    inboxPrefix: value('nats.inboxPrefix'),
  });
}

/** The source of each credential, keyed by its field in `Login`. */
function loginSources(configuration: Configuration): Readonly<Record<string, string>> {
  const from = (path: KeyPath): string => sourceText(configuration.entry(path).source);
  return {
    user: from('nats.user'),
    pass: from('nats.password'),
    token: from('nats.token'),
    creds: from('nats.creds'),
    nkey: from(configuration.given('nats.nkey') === undefined ? 'nats.seed' : 'nats.nkey'),
    jwt: from('nats.jwt'),
    'tls.certFile': from('nats.tlsCert'),
    'tls.keyFile': from('nats.tlsKey'),
    'tls.caFile': from('nats.tlsCa'),
    jetstreamDomain: from('nats.jetstreamDomain'),
    inboxPrefix: from('nats.inboxPrefix'),
  };
}

export function commandLineOf(command: Command): CommandLine {
  const values = new Map<KeyPath, Given>([...optionValues(command.parent), ...optionValues(command)]);
  const { config, set = [], context, login } = runOptionsOf(command);
  return {
    values,
    sets: set as readonly string[],
    ...given({ file: config as string | undefined }),
    hasContext: context !== false,
    hasLogin: login !== false,
  };
}

/** The arguments that give a child process the same configuration. */
export function configurationWords(command: Command): readonly string[] {
  const { file, sets } = commandLineOf(command);
  return [...(file === undefined ? [] : ['--config', file]), ...sets.flatMap((each) => ['--set', each])];
}

function optionValues(command: Command | null): [KeyPath, Given][] {
  if (command === null) return [];
  return command.options.flatMap((option): [KeyPath, Given][] => {
    const path = keyOfOption.get(option);
    const name = option.attributeName();
    const value = command.getOptionValue(name) as unknown;
    if (path === undefined || command.getOptionValueSource(name) !== 'cli') return [];
    // `--no-http` shares its name with `--http <n>`, but its boolean value is not a port.
    const isSwitch = typeof value === 'boolean';
    if (isSwitch && keyAt(path).shape !== booleanShape) return [];
    return [[path, { value, source: { kind: 'option', option: option.long ?? name } }]];
  });
}

/** The values of shared options. Those given after the command's name override those before it. */
function runOptionsOf(command: Command): Readonly<Record<string, unknown>> {
  const found: Record<string, unknown> = {};
  for (const each of [command.parent, command]) {
    for (const option of each?.options ?? []) {
      const name = option.attributeName();
      const isGiven = each?.getOptionValueSource(name) === 'cli';
      if (shared.has(option) && isGiven) found[name] = each.getOptionValue(name);
    }
  }
  return found;
}

/** Warns of a date without an offset. Every command reads it as UTC, while its user may mean the machine's zone. */
const typed = new WeakMap<Command, (readonly [flag: string, text: string])[]>();

/** Records the text of the command's `<time>` options, which their parsers replace. */
function watchTimes(command: Command): void {
  const times: (readonly [string, string])[] = [];
  typed.set(command, times);
  for (const option of command.options)
    if (option.flags.endsWith('<time>'))
      command.on(`option:${option.name()}`, (text: string) => times.push([option.name(), text.trim()]));
}

function timeWarningsOf(command: Command): string[] {
  if (command.getOptionValue('timezone') !== undefined) return [];
  return (typed.get(command) ?? []).flatMap(([flag, text]) => {
    if (!lacksOffset(text)) return [];
    const zone = systemZone();
    const [local, utc] = [zone, 'UTC'].map((each) => parseLocalTime(text, { now: 0, zone: each }));
    if (local?.ok !== true || utc?.ok !== true || local.value === utc.value) return [];
    return [`--${flag} ${text} is read as UTC; for ${zone}, write ${localTimeText(local.value, zone)}`];
  });
}
