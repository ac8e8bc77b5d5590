/** `conclave token`: creates a token for the HTTP API and shows it once. */
import type { Command } from 'commander';
import { makeToken, scopes, type Scope } from '../../http/access/tokens.ts';
import { colors, compose } from '../output/styled.ts';
import { printAnswer } from '../output/terminal.ts';
import { sharedOptionsOf } from '../input/shared-options.ts';
import { list, messageGrant, name, oneOf } from '../input/values.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';

interface Options {
  readonly name: string;
  readonly scope?: readonly Scope[];
  readonly team?: readonly string[];
  readonly send?: readonly string[];
  readonly call?: readonly string[];
  readonly submit?: readonly string[];
}

const help = `
Scopes: read (queries, events, metrics), operate (tasks, proposals, ballots), admin (elections, drain, resume),
vote (the proposals that name the owner or a team of theirs, and the owner's ballots).
No scope includes another. Add the printed entry to the file of \`conclave serve --tokens\`: {"tokens":[ entry, … ]}.
The file holds only digests. \`serve\` reloads it when it changes: remove an entry to revoke its token.`;

export function addToken(program: Command): void {
  program
    .command('token')
    .description('create a token for the HTTP API, and its entry for the token file')
    .requiredOption(
      '--name <name>',
      'owner of the token; recorded on ballots and proposals',
      name('name', 'person'),
    )
    .option(
      '--scope <scope>',
      `${scopes.join(', ')}; may be repeated (default: read, or none with --submit, --send or --call)`,
      list(oneOf('scope', scopes)),
    )
    .option(
      '--team <name>',
      'a team for which the owner may vote; may be repeated',
      list(name('team', 'team')),
    )
    .option(
      '--submit <type>',
      'allow submitting this task type and reading its status, without the scope operate; may be repeated',
      list(name('submit', 'type')),
    )
    .option(
      '--send <grant>',
      'allow messages to open tasks of a type, like order or order#pay, without the scope operate; may be repeated',
      list(messageGrant('send')),
    )
    .option(
      '--call <grant>',
      'allow calling and creating actors, like account or account#deposit, without the scope operate; may be repeated',
      list(messageGrant('call')),
    )
    .addHelpText('after', help)
    .action(token);
}

function token({ name: who, scope, team: teams, submit, send, call }: Options, command: Command): void {
  const isLimited = (submit ?? send ?? call) !== undefined;
  if (isLimited && scope?.includes('operate') === true)
    throw invalidField(
      'scope',
      'operate allows every submit and message, and cannot be combined with --submit, --send or --call',
    );
  const plain = makeToken(who, [...new Set<Scope>(scope ?? (isLimited ? [] : ['read']))]);
  const made = { ...plain, entry: { ...plain.entry, ...given({ teams, send, call, submit }) } };
  printAnswer(sharedOptionsOf(command).isJson, made, () => [
    compose`${colors.bold('token')}     ${made.token}`,
    compose`${colors.bold('for file')}  ${JSON.stringify(made.entry)}`,
    'The token is shown only once; send it as Authorization: Bearer.',
  ]);
}
