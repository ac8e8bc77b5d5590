/** The options of `joinFleet` that a module gives to `conclave agent`, because no flag or configuration file can hold them. */
import { isRecord } from '../../domain/base/fields.ts';
import type { JoinOptions } from '../../index.ts';

/** `baggage` is no code, but it belongs to `openTelemetry` and has no configuration key. */
const optionNames = [
  'tasks',
  'vote',
  'whileLeading',
  'around',
  'onLog',
  'carried',
  'openTelemetry',
  'baggage',
  'inspect',
  'log',
  'authenticator',
  'connect',
  'connection',
] as const;

const handlerNames = ['tasks', 'vote', 'whileLeading'];

/**
 * An `agentOptions` may be meant for another library's agent, such as undici's, whose `connect` is an object. So under a name that others
 * use too, a value that is not ours must not stop the agent.
 */
const commonNames = new Map<string, { readonly kind: string; readonly fits: (value: unknown) => boolean }>([
  [
    'inspect',
    { kind: 'a function or an observer', fits: (value) => isFunction(value) || hasMethod(value, 'next') },
  ],
  ['log', { kind: 'a logger like pino', fits: (value) => hasMethod(value, 'warn') }],
  ['connect', { kind: 'a function', fits: isFunction }],
  [
    'authenticator',
    { kind: 'a function or a list of them', fits: (value) => [value].flat().every(isFunction) },
  ],
  ['connection', { kind: 'a NATS connection', fits: (value) => hasMethod(value, 'isClosed') }],
]);

function isFunction(value: unknown): boolean {
  return typeof value === 'function';
}

function hasMethod(value: unknown, name: string): boolean {
  return isFunction((Object(value) as Record<string, unknown>)[name]);
}

export type ModuleOptions = Pick<JoinOptions, (typeof optionNames)[number]>;

/**
 * `exported` looks up one of the module's exports. What does not apply is only warned of, since a module may export the same names for
 * a program that calls `joinFleet` itself. `joinFleet` validates the other values.
 */
export function optionsOfModule(
  exported: (name: string) => unknown,
  warn: (text: string) => void,
): ModuleOptions {
  const given = exported('agentOptions') ?? {};
  const isObject = isRecord(given) && !(given instanceof Promise);
  if (!isObject) warn("the module's agentOptions is ignored: it must be an object");
  const options: Record<string, unknown> = {};
  for (const [name, value] of isObject ? Object.entries(given) : []) {
    if (value === undefined) continue;
    const common = commonNames.get(name);
    if (common?.fits(value) === false) warn(`agentOptions.${name} is ignored: it must be ${common.kind}`);
    else if (optionNames.some((each) => each === name)) options[name] = value;
    else
      warn(
        `agentOptions.${name} is ignored: a module gives only ${optionNames.join(', ')}; other options come from flags or the configuration`,
      );
  }
  for (const name of ['around', 'onLog'])
    if (exported(name) !== undefined && options[name] === undefined)
      warn(`the module's export ${name} is ignored: write export const agentOptions = { ${name} }`);
  // The handlers come from one place, so that an agent never votes or leads with code that was meant for another program.
  if (handlerNames.every((name) => exported(name) === undefined)) return options;
  for (const name of handlerNames) {
    const value = exported(name);
    if ((options[name] ?? value) !== value)
      warn(
        `agentOptions.${name} is ignored: export each of ${handlerNames.join(', ')} by itself, or give all of them in agentOptions`,
      );
    options[name] = value;
  }
  return options;
}
