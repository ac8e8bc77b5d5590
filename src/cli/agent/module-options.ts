/** The options of `joinFleet` that a module gives to `conclave agent`, because no flag or configuration file can hold them. */
import { invalidField, invalidFields, type FieldProblem } from '../../domain/base/errors.ts';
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

export type ModuleOptions = Pick<JoinOptions, (typeof optionNames)[number]>;

/** `exported` looks up one of the module's exports. Throws `INVALID` for what would have no effect. `joinFleet` validates the values. */
export function optionsOfModule(exported: (name: string) => unknown): ModuleOptions {
  const given = exported('agentOptions') ?? {};
  if (!isRecord(given) || given instanceof Promise) throw invalidField('agentOptions', 'must be an object');
  const options = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
  const problems: FieldProblem[] = [];
  for (const name of Object.keys(options))
    if (!optionNames.some((each) => each === name))
      problems.push({
        field: `agentOptions.${name}`,
        message: `must be removed: a module sets only ${optionNames.join(', ')}; other options come from flags or the configuration`,
      });
  for (const name of ['around', 'onLog'])
    if (exported(name) !== undefined && options[name] === undefined)
      problems.push({
        field: `agentOptions.${name}`,
        message: `is missing: the module's export ${name} has no effect by itself`,
      });
  // The handlers come from one place, so that an agent never votes or leads with code that was meant for another program.
  if (handlerNames.some((name) => exported(name) !== undefined))
    for (const name of handlerNames)
      if ((options[name] ??= exported(name)) !== exported(name))
        problems.push({
          field: `agentOptions.${name}`,
          message: `must be removed: export each of ${handlerNames.join(', ')} by itself, or put all of them in agentOptions`,
        });
  if (problems.length > 0) throw invalidFields(problems);
  return options;
}
