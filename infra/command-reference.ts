/** The generated part of docs/reference/command.md: exit codes, options and examples, from the definitions that `--help` prints. */
import type { Command, Option } from 'commander';
import { programOf } from '../src/cli/command-line.ts';
import { examples } from '../src/cli/examples.ts';
import { exitCodeMeanings, exitCodeOf } from '../src/cli/exit-codes.ts';

export function commandReference(): string {
  const program = programOf(false);
  const groups = new Set(program.commands.map((command) => command.helpGroup()));
  const sections = [...groups].flatMap((group) => [
    `## ${group.replace(/:$/, '')}`,
    ...program.commands.filter((command) => command.helpGroup() === group).flatMap(sectionOf),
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

function sectionOf(command: Command): string[] {
  const name = command.name();
  const options = command.options.filter((option) => isUngrouped(option) && !option.hidden);
  const rows = [
    ...command.registeredArguments.map((argument) => {
      const word = `${argument.name()}${argument.variadic ? '...' : ''}`;
      return [argument.required ? `\`<${word}>\`` : `\`[${word}]\``, prose(argument.description)];
    }),
    ...options.map(optionRow),
  ];
  // An example may end with a remark, after two or more spaces.
  const lines = (examples[name] ?? []).map((line) => line.replace(/ {2,}/, '  # '));
  return [
    `### ${name}`,
    `${prose(command.description()).replace(/^\w/, (letter) => letter.toUpperCase())}.`,
    ...(rows.length === 0 ? [] : [table(['argument or option', 'meaning'], rows)]),
    `\`\`\`sh\n${lines.join('\n')}\n\`\`\``,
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
