/** `conclave schema`: the JSON Schema of a message, for agents and clients in other languages. */
import type { Command } from 'commander';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { invalidField } from '../../domain/base/errors.ts';
import { withFolder } from '../input/named-files.ts';
import { printAnswer, printExact } from '../output/terminal.ts';
import { sharedOptionsOf } from '../input/shared-options.ts';

export function addSchema(program: Command): void {
  program
    .command('schema')
    .description('print the JSON Schema of a message')
    .argument('[message]', 'such as join or join.reply; omit it to list all names')
    .option('--dir <folder>', 'write every schema to a file in this folder')
    .action(schema);
}

async function schema(
  name: string | undefined,
  { dir }: { readonly dir?: string },
  command: Command,
): Promise<void> {
  const { isJson } = sharedOptionsOf(command);
  const { messageSchemas } = await import('../../wire/message-schemas.ts');
  const names = [...messageSchemas.keys()];
  const textOf = (title: string): string => {
    const draft = { $schema: 'https://json-schema.org/draft/2020-12/schema', title };
    return `${JSON.stringify({ ...draft, ...messageSchemas.get(title) }, null, 2)}\n`;
  };
  if (dir !== undefined) {
    for (const each of names) withFolder(dir, () => writeFileSync(join(dir, `${each}.json`), textOf(each)));
  } else if (name === undefined) printAnswer(isJson, names, () => names);
  else if (messageSchemas.has(name)) printExact(textOf(name));
  else throw invalidField('message', `must be one of ${names.join(', ')}`);
}
