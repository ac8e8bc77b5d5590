/** Extracts the commands, options and allowed values for shell completion from commander's command tree. */
import type { Argument, Command, Option } from 'commander';
import { choicesOf } from '../input/values.ts';

export interface OptionWords {
  /** Including the leading dashes. */
  readonly name: string;
  readonly description: string;
  readonly takesValue: boolean;
  readonly value: ValueWords;
}

/** How a value is completed: from a list of choices, as a path, or not at all. */
export type ValueWords = readonly string[] | 'path' | 'free';

export interface CommandWords {
  /** Empty for the program itself. */
  readonly name: string;
  readonly description: string;
  readonly options: readonly OptionWords[];
  /** Completion of the first argument. */
  readonly argument: ValueWords;
}

/** The first element describes the program itself. */
export function commandWords(program: Command): readonly CommandWords[] {
  return [wordsOf(program, ''), ...program.commands.map((command) => wordsOf(command, command.name()))];
}

function wordsOf(command: Command, name: string): CommandWords {
  const argument = command.registeredArguments[0];
  return {
    name,
    description: command.description(),
    options: [
      ...command.options.filter(({ long }) => long !== undefined && !internal.has(long)).map(optionOf),
      help,
    ],
    argument: argument === undefined ? 'free' : valueOf(argument.name(), argument),
  };
}

/** Options that only `conclave up` passes to its agents. Other hidden options, such as the login ones, are completed. */
const internal: ReadonlySet<string> = new Set(['--demo', '--own-server']);

const help: OptionWords = { name: '--help', description: 'show the help', takesValue: false, value: 'free' };

function optionOf(option: Option): OptionWords {
  const placeholder = /<(.*)>/.exec(option.flags)?.[1] ?? '';
  return {
    name: option.long ?? '',
    description: option.description.replace(/ \(.*$/, ''),
    takesValue: option.required,
    value: valueOf(placeholder, option),
  };
}

function valueOf(placeholder: string, of: Option | Argument): ValueWords {
  return choicesOf(of.parseArg) ?? (['file', 'folder'].includes(placeholder) ? 'path' : 'free');
}
