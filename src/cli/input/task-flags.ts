/** The flags for a task's options, derived from `src/domain/tasks/options.ts`. */
import type { Command } from 'commander';
import { optionFieldsFor, optionsFrom, type OptionField } from '../../domain/tasks/option-fields.ts';
import type { TaskOptionValues } from '../../domain/tasks/options.ts';
import { assertNever } from '../../lib/assert.ts';
import { camelCase } from '../../lib/snake-case.ts';
import { integer, list, milliseconds, name, text, timestamp, repeated } from './values.ts';
import { YEAR_MS } from '../../lib/duration.ts';
import { TAG_LENGTH_MAX } from '../../domain/base/tag-rules.ts';

const fields = optionFieldsFor('command');

/** `omitted` names the options that the command does not take. */
export function addTaskFlags(command: Command, omitted: readonly string[] = []): Command {
  for (const field of fields) if (!omitted.includes(field.option)) addFlag(command, field);
  return command;
}

export function addFlag(
  command: Command,
  { flag, help, value }: Pick<OptionField, 'flag' | 'help' | 'value'>,
): Command {
  switch (value.kind) {
    case 'integer':
      return command.option(`--${flag} <n>`, help, integer(flag, value));
    case 'duration':
      return command.option(
        `--${flag} <duration>`,
        help,
        milliseconds(flag, { min: value.mayHavePassed ? -Infinity : (value.min ?? 1), max: YEAR_MS }),
      );
    case 'time':
      return command.option(`--${flag} <time>`, help, timestamp(flag));
    case 'text':
      return command.option(`--${flag} <text>`, help, text(flag, { max: Infinity, ...value }));
    case 'flag':
      command.option(`--${flag}`, help);
      return value.opposite === undefined ? command : command.option(`--no-${flag}`, value.opposite);
    case 'name':
      return command.option(`--${flag} <name>`, help, name(flag, 'type'));
    case 'names':
      return command.option(`--${flag} <name>`, `${help}; may be repeated`, list(name(flag, 'type')));
    case 'tags':
      return command.option(
        `--${flag} <tag>`,
        `${help}; may be repeated`,
        repeated(text(flag, { min: 1, max: TAG_LENGTH_MAX })),
      );
    default:
      return assertNever(value);
  }
}

/** The task options among a command's parsed flags. */
export function taskOptionsOf(flags: object): TaskOptionValues {
  return optionsFrom(fields, ({ flag }) => flagValue(flags, flag));
}

export function flagValue(flags: object, flag: string): unknown {
  return Reflect.get(flags, camelCase(flag.replaceAll('-', '_')));
}
