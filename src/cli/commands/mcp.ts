/** `conclave mcp`: the fleet as tools for a language model, over standard input and output. */
import type { Command } from 'commander';
import { invalidField } from '../../domain/base/errors.ts';
import type { Grants } from '../../mcp/grants.ts';
import { connectOptionsOf } from '../fleet-connection.ts';
import { Interrupt } from '../interrupt.ts';
import { sharedOptionsOf } from '../input/shared-options.ts';
import { list, messageGrant, name, repeated } from '../input/values.ts';

interface Options {
  readonly allow?: readonly Allowed[];
  readonly approval?: boolean;
  readonly voter?: string;
}

const operations = ['submit', 'send', 'call', 'propose', 'vote', 'cancel', 'send-many'] as const;
interface Allowed {
  readonly operation: (typeof operations)[number];
  /** Allowed task types, or null for any. */
  readonly types: readonly string[] | null;
}

const help = `
An AI assistant starts this command itself; see docs/guides/ai-agents.md for the configuration.
Without --allow, access is read-only. A person must confirm each cancellation, each message to many tasks,
and each vote on a proposal that names the voter as a person.`;

export function addMcp(program: Command): void {
  program
    .command('mcp')
    .description('serve the fleet as tools for an AI assistant (Model Context Protocol)')
    .option(
      '--allow <what>',
      `one of ${operations.join(', ')}; to narrow a grant, name task types or methods, as in submit=scan,hash, send=triage or call=account#deposit; may be repeated`,
      repeated(allowed),
    )
    .option('--approval', 'every submitted task needs approval by a vote of the fleet')
    .option('--voter <name>', 'name to vote under, with --allow vote', name('voter', 'person'))
    .addHelpText('after', help)
    .action(mcp);
}

function allowed(text: string): Allowed {
  const [word = '', types] = text.split('=', 2);
  const operation = operations.find((each) => each === word);
  if (operation === undefined || (types !== undefined && !['submit', 'send', 'call'].includes(word)))
    throw invalidField('allow', `must be one of ${operations.join(', ')}, or submit=scan,hash, not ${text}`);
  if (operation === 'call' && types === undefined)
    throw invalidField(
      'allow',
      'call needs the types of actors, as in call=account, since a call can start a task of any type',
    );
  const parse = operation === 'submit' ? name('allow', 'type') : messageGrant('allow');
  return { operation, types: types === undefined ? null : list(parse)(types) };
}

async function mcp(options: Options, command: Command): Promise<void> {
  const grants = grantsOf(options);
  const connectOptions = await connectOptionsOf(sharedOptionsOf(command), 'mcp');
  const { serveStdio } = await import('../../mcp/stdio.ts');
  const server = serveStdio(connectOptions, grants);
  await new Interrupt().or(server.ended);
  await server.close();
}

function grantsOf({ allow = [], approval = false, voter }: Options): Grants {
  const may = new Set(allow.map(({ operation }) => operation));
  if (may.has('vote') !== (voter !== undefined))
    throw invalidField('voter', 'and --allow vote must be set together: the model cannot choose who votes');
  const typesFor = (wanted: Allowed['operation']): readonly string[] | '*' => {
    const given = allow.filter(({ operation }) => operation === wanted);
    return given.some(({ types }) => types === null) ? '*' : given.flatMap(({ types }) => types ?? []);
  };
  return {
    submit: typesFor('submit'),
    send: typesFor('send'),
    call: typesFor('call'),
    hasApproval: approval,
    propose: may.has('propose'),
    cancel: may.has('cancel'),
    sendMany: may.has('send-many'),
    voter: voter ?? null,
  };
}
