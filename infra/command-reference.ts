/** The generated part of docs/reference/command.md: exit codes, options and examples, from the definitions that `--help` prints. */
import type { Command, Option } from 'commander';
import { programOf } from '../src/cli/command-line.ts';
import { examples } from '../src/cli/examples.ts';
import { exitCodeMeanings, exitCodeOf } from '../src/cli/exit-codes.ts';

/** The rows of one command's table. */
interface Listing {
  readonly name: string;
  readonly rows: readonly string[][];
}

/** A command that shares this many options with an earlier one only names them. */
const SHARED_MIN = 3;

export function commandReference(): string {
  const program = programOf(false);
  const listed: Listing[] = [];
  const groups = new Set(program.commands.map((command) => command.helpGroup()));
  const sections = [...groups].flatMap((group) => [
    `## ${group.replace(/:$/, '')}`,
    ...program.commands
      .filter((command) => command.helpGroup() === group)
      .flatMap((command) => sectionOf(command, listed)),
  ]);
  return [
    '## Exit codes',
    table(['code', 'meaning', '[errors](errors.md)'], exitCodeRows()),
    '## Global options',
    optionTable(program.options.filter(isUngrouped)),
    '### NATS login',
    'These work like the options of the `nats` command. See [Logging in](configuration.md#logging-in).',
    optionTable(program.options.filter((option) => !isUngrouped(option))),
    ...sections,
  ].join('\n\n');
}

function exitCodeRows(): string[][] {
  return exitCodeMeanings.map(([exitCode, meaning]) => {
    const errors = Object.entries(exitCodeOf).filter(([, each]) => each === exitCode);
    return [String(exitCode), meaning, errors.map(([code]) => `\`${code}\``).join(', ')];
  });
}

/** Adds the command to `listed`. */
function sectionOf(command: Command, listed: Listing[]): string[] {
  const name = command.name();
  const all = command.options.filter((option) => isUngrouped(option) && !option.hidden).map(optionRow);
  const [shared] = listed
    .map((earlier) => ({
      name: earlier.name,
      rows: all.filter((row) => earlier.rows.some((other) => other.join() === row.join())),
    }))
    .filter(({ rows }) => rows.length >= SHARED_MIN)
    .toSorted((a, b) => b.rows.length - a.rows.length);
  const rows = all.filter((row) => shared?.rows.includes(row) !== true);
  listed.push({ name, rows });
  const positionals = command.registeredArguments.map((argument) => {
    const word = `${argument.name()}${argument.variadic ? '...' : ''}`;
    return ` \`${argument.required ? `<${word}>` : `[${word}]`}\`: ${prose(argument.description)}.`;
  });
  const flags = shared?.rows.map(([cell = '']) => cell.replace(/ [<[].*/, '`'));
  // An example may end with a remark, after two or more spaces.
  const example = examples[name]?.[0]?.replace(/ {2,}/, '  # ') ?? '';
  return [
    `### ${name}`,
    `${prose(command.description()).replace(/^\w/, (letter) => letter.toUpperCase())}.${positionals.join('')}`,
    ...(rows.length === 0 ? [] : [table(['option', 'meaning'], rows)]),
    ...(shared === undefined ? [] : [`As in \`${shared.name}\`: ${flags?.join(', ')}.`]),
    `\`\`\`sh\n${example}\n\`\`\``,
  ];
}

/** Only the login options, and each command's copies of the global options, have a help group. */
function isUngrouped(option: Option): boolean {
  return option.helpGroupHeading === undefined;
}

function optionTable(options: readonly Option[]): string {
  return table(['option', 'meaning'], options.map(optionRow));
}

function optionRow(option: Option): string[] {
  const fallback: unknown = option.defaultValue;
  const notes = [
    ...(option.mandatory ? ['required'] : []),
    ...(option.argChoices === undefined ? [] : [`one of ${option.argChoices.join(', ')}`]),
    ...(typeof fallback === 'string' || typeof fallback === 'number' ? [`default: ${fallback}`] : []),
  ];
  const suffix = notes.length === 0 ? '' : ` (${notes.join('; ')})`;
  return [`\`${option.flags}\``, prose(option.description + suffix)];
}

/** Escapes what Markdown would read as emphasis or HTML, except in code spans. */
function prose(text: string): string {
  return text.replaceAll(/`[^`]*`|[*<]/g, (found) => (found.startsWith('`') ? found : `\\${found}`));
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n');
}
