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

export type ModuleOptions = Pick<JoinOptions, (typeof optionNames)[number]>;

/**
 * `exported` looks up one of the module's exports. What does not apply is only warned of, since a module may export the same names for
 * a program that calls `joinFleet` itself. `joinFleet` validates the values.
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
    if (optionNames.some((each) => each === name)) options[name] = value;
    else
      warn(
        `agentOptions.${name} is ignored: a module gives only ${optionNames.join(', ')}; other options come from flags or the configuration`,
      );
  }
  for (const name of ['around', 'onLog'])
    if (exported(name) !== undefined && options[name] === undefined)
      warn(`the module's export ${name} is ignored: write export const agentOptions = { ${name} }`);
  for (const name of ['tasks', 'vote', 'whileLeading']) {
    const value = exported(name);
    if (value === undefined) continue;
    if ((options[name] ?? value) !== value)
      warn(`agentOptions.${name} is ignored: the module also exports ${name}`);
    options[name] = value;
  }
  return options;
}
