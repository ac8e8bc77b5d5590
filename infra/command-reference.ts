/** The generated part of docs/reference/command.md: exit codes and options, from the definitions that `--help` prints. */
import type { Argument, Command, Option } from 'commander';
import { programOf } from '../src/cli/command-line.ts';
import { exitCodeMeanings, exitCodeOf } from '../src/cli/exit-codes.ts';
import { keyOfOption } from '../src/cli/input/shared-options.ts';
import { taskFilterNames } from '../src/domain/tasks/filters.ts';
import { optionFieldsFor } from '../src/domain/tasks/option-fields.ts';
import { kebabCase } from '../src/lib/snake-case.ts';

/** A command that shares this many options with an earlier one refers to that one. */
const SHARED_MIN = 3;
const REPEATED = '; may be repeated';

/** Options that another page describes. `nameOf` returns the name that an option has there, if it is one of them. */
interface Elsewhere {
  readonly introduction: string;
  readonly nameOf: (option: Option) => string | undefined;
}

const configurationKeys: Elsewhere = {
  introduction: 'These options set [configuration keys](configuration.md#keys)',
  nameOf: (option) => keyOfOption.get(option),
};

/** `flags` has each flag, followed by its name in the SDK's section unless the flag spells that name. */
function inSdk(what: string, anchor: string, flags: string, note = ''): Elsewhere {
  const names = new Map(flags.split(' ').map((each) => [each.replace(/:.*/, ''), each.replace(/.*:/, '')]));
  return {
    introduction: `These are [${what}](sdk/client.md#${anchor})${note}`,
    nameOf: (option) => names.get(flagOf(option)),
  };
}

const voters = inSdk(
  'the options of a proposal',
  'a-proposal',
  'person:people team:teams approvals agents panel needs distinct',
);

const elsewhere: Readonly<Record<string, readonly Elsewhere[]>> = {
  agent: [configurationKeys],
  up: [configurationKeys],
  init: [configurationKeys],
  serve: [configurationKeys],
  output: [inSdk('the options of `output`', 'options-of-output', 'after chain descendants')],
  retry: [
    inSdk('options of `retry`', 'options-of-retry', 'finish fresh from only skip call', ', and need an id'),
  ],
  cancel: [
    inSdk(
      'options of a bulk change',
      'options-of-cancelmany-retrymany-and-deletemany',
      'before skip-unindexed cleanup',
    ),
  ],
  request: [inSdk('options of `send`', 'options-of-send', 'or-start once key:idempotencyKey')],
  send: [inSdk('options of `send`', 'options-of-send', 'delay every reminder')],
  'send-many': [inSdk('options of `sendMany`', 'options-of-sendmany', 'key:idempotencyKey limit dry-run')],
  propose: [inSdk('options of a proposal', 'a-proposal', 'description weighting choice:choices proposer')],
  schedule: [
    inSdk('the fields of a schedule', 'schedule', 'cron timezone every:everyMs overlap late:lateMs'),
  ],
  submit: [
    {
      introduction: 'These options set [task options](sdk/client.md#a-task-to-submit)',
      nameOf: (option) => {
        const field = optionFieldsFor('command').find(({ flag }) => flag === flagOf(option));
        return field?.part === undefined ? field?.option : `${field.option}.${field.part}`;
      },
    },
    voters,
  ],
  tasks: [
    {
      introduction: 'These options are fields of the [task filter](sdk/client.md#task-filter)',
      // The command has a syntax of its own for `where`.
      nameOf: (option) =>
        taskFilterNames.find((name) => name !== 'where' && kebabCase(name) === flagOf(option)),
    },
  ],
};

export function commandReference(): string {
  const program = programOf(false);
  const listed = new Map<string, string[]>();
  const login = program.options.filter((option) => !isUngrouped(option));
  const groups = new Set(program.commands.map((command) => command.helpGroup()));
  const sections = [...groups].flatMap((group) => [
    `## ${group.replace(/:$/, '')}`,
    ...program.commands
      .filter((command) => command.helpGroup() === group)
      .flatMap((command) => sectionOf(command, listed)),
  ]);
  return [
    '## Exit codes',
    ['| code | meaning | [errors](errors.md) |', '| - | - | - |', ...exitCodeRows()].join('\n'),
    '## Global options',
    program.options.filter(isUngrouped).map(optionItem).join('\n'),
    '### NATS login',
    'These work like the options of the `nats` command. See [Logging in](configuration.md#logging-in).',
    login
      .filter((option) => !keyOfOption.has(option))
      .map(optionItem)
      .join('\n'),
    linkedOptions(login, configurationKeys),
    ...sections,
  ].join('\n\n');
}

function exitCodeRows(): string[] {
  return exitCodeMeanings.map(([exitCode, meaning]) => {
    const errors = Object.entries(exitCodeOf).filter(([, each]) => each === exitCode);
    return `| ${exitCode} | ${meaning} | ${errors.map(([code]) => `\`${code}\``).join(', ')} |`;
  });
}

/** Adds the command's options to `listed`. */
function sectionOf(command: Command, listed: Map<string, string[]>): string[] {
  const options = command.options.filter((option) => isUngrouped(option) && !option.hidden);
  const others = elsewhere[command.name()] ?? [];
  const described = options.filter((option) => !isInIntroduction(option));
  const all = described.map(optionItem);
  const own = described
    .filter((option) => others.every(({ nameOf }) => nameOf(option) === undefined))
    .map(optionItem);
  const [like] = [...listed]
    .map(([name, items]) => ({ name, items, shared: items.filter((item) => all.includes(item)) }))
    .filter(({ shared }) => shared.length >= SHARED_MIN)
    .toSorted((a, b) => b.shared.length - a.shared.length || a.items.length - b.items.length);
  listed.set(command.name(), all);
  const positionals = command.registeredArguments
    .filter((argument) => !isEvident(argument))
    .map((argument) => `- \`${placeholderOf(argument)}\`: ${prose(argument.description)}`);
  const usage = [
    ...command.registeredArguments.map(placeholderOf),
    ...options.filter(isInIntroduction).map(({ flags, mandatory }) => (mandatory ? flags : `[${flags}]`)),
  ];
  return [
    `### ${command.name()}`,
    usage.length === 0 ? '' : `\`${command.name()} ${usage.join(' ')}\``,
    `${prose(command.description()).replace(/^\w/, (letter) => letter.toUpperCase())}.`,
    [...positionals, ...own.filter((item) => like?.shared.includes(item) !== true)].join('\n'),
    ...others.map((other) => linkedOptions(options, other)),
    like === undefined ? '' : referenceTo(like.name, like.items, like.shared),
  ].filter((block) => block !== '');
}

function placeholderOf(argument: Argument): string {
  const word = `${argument.name()}${argument.variadic ? '...' : ''}`;
  return argument.required ? `<${word}>` : `[${word}]`;
}

/** The page's introduction explains a task's id, and the other descriptions only repeat the argument's name. */
function isEvident({ description }: Argument): boolean {
  return /^(task id, or the name of a task|task type, which selects the handler|id of the proposal|(name|type) of (the|a) \w+|(the )?(task|proposal) type|proposal id)$/.test(
    description,
  );
}

/** The page's introduction explains this option. */
function isInIntroduction({ long, description }: Option): boolean {
  return /^--(reason .*in the ledger|type .*pass it with --name instead of an id|name with --type: the name of the task|message JSON, @file)/.test(
    `${long} ${description}`,
  );
}

/** Lists the options that another page describes, each with its name there unless the flag spells it, apart from a section or a unit. */
function linkedOptions(options: readonly Option[], { introduction, nameOf }: Elsewhere): string {
  const items = options.flatMap((option) => {
    const name = nameOf(option);
    if (name === undefined) return [];
    return `\`${syntaxOf(option)}\`${kebabCase(name.replace(/^(agent|http|nats|up)\.|Ms$/g, '')) === flagOf(option) ? '' : ` (\`${name}\`)`}`;
  });
  return items.length === 0 ? '' : `${introduction}: ${items.join(', ')}.`;
}

function flagOf(option: Option): string {
  return option.name().replace(/^no-/, '');
}

function syntaxOf({ flags, description }: Option): string {
  return description.includes(REPEATED) ? `${flags}...` : flags;
}

/** Names the options that are shared, or the others if those are fewer. */
function referenceTo(name: string, items: readonly string[], shared: readonly string[]): string {
  const flagsOf = (some: readonly string[]): string =>
    some.map((item) => `\`${/--[\w-]+/.exec(item)?.[0] ?? ''}\``).join(', ');
  const others = items.filter((item) => !shared.includes(item));
  const link = `[\`${name}\`](#${name})`;
  if (others.length >= shared.length) return `As in ${link}: ${flagsOf(shared)}.`;
  return `Also the options of ${link}${others.length === 0 ? '' : `, except its ${flagsOf(others)}`}.`;
}

/** Only the login options, and each command's copies of the global options, have a help group. */
function isUngrouped(option: Option): boolean {
  return option.helpGroupHeading === undefined;
}

function optionItem(option: Option): string {
  const fallback: unknown = option.defaultValue;
  const notes = [
    ...(option.mandatory ? ['required'] : []),
    ...(option.argChoices === undefined ? [] : [`one of ${option.argChoices.join(', ')}`]),
    ...(typeof fallback === 'string' || typeof fallback === 'number' ? [`default: ${fallback}`] : []),
  ];
  const suffix = notes.length === 0 ? '' : ` (${notes.join('; ')})`;
  return `- \`${syntaxOf(option)}\`: ${prose(option.description.replace(REPEATED, '') + suffix)}`;
}

/** Escapes what Markdown would read as emphasis or HTML, except in code spans. */
function prose(text: string): string {
  return text.replaceAll(/`[^`]*`|[*<]/g, (found) => (found.startsWith('`') ? found : `\\${found}`));
}
