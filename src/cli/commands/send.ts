/** `conclave send`: a message to a task, addressed by its id or by its type and name. */
import type { Command } from 'commander';
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { withFleet } from '../fleet-connection.ts';
import { jsonOption, type JsonOption } from '../input/json-input.ts';
import { name, recordId, text } from '../input/values.ts';

interface Options {
  readonly message: JsonOption;
  readonly type?: string;
  readonly name?: string;
  readonly orStart?: JsonOption;
  readonly once?: true;
  readonly key?: string;
}

const help = `
The task reads the message with \`receive\`; an instance of a statechart takes it as an event. It is kept until it is
read. \`conclave task\` shows the unread messages, and which types the task waits for.`;

export function addSend(program: Command): void {
  const label = { min: 1, max: NAME_LENGTH_MAX };
  program
    .command('send')
    .description('send a message to a task; returns once it is stored')
    .argument('[id]', 'task id', recordId('id'))
    .requiredOption('--message <json>', 'JSON, @file, or - for standard input', jsonOption('message'))
    .option('--type <type>', 'with --name, instead of an id: the type of the task', name('type', 'type'))
    .option('--name <name>', 'with --type: the name of the task', text('name', label))
    .option(
      '--or-start <json>',
      'if no open task has the name, start one with this payload',
      jsonOption('or-start'),
    )
    .option('--once', 'with --or-start: fail instead of starting a second task of that name')
    .option(
      '--key <key>',
      'idempotency key: a repeat stores nothing, until an hour after the task has ended',
      text('key', label),
    )
    .addHelpText('after', help)
    .action(send);
}

async function send(id: string | undefined, options: Options, command: Command): Promise<void> {
  const to = addressOf(id, options);
  const { message, orStart, once, key: idempotencyKey } = options;
  await withFleet(command, async ({ fleet, print }) => {
    const receipt = await (typeof to === 'string'
      ? fleet.send(to, message.value, { idempotencyKey })
      : fleet
          .named(to.type, to.name)
          .send(message.value, { idempotencyKey, orStart: orStart?.value, once })
          .catch(withFlagName));
    const started = receipt.isStarted ? ', which it started' : '';
    print(receipt, () => `message ${receipt.number} is stored for task ${receipt.id}${started}`);
  });
}

/** Throws `INVALID`. */
function addressOf(
  id: string | undefined,
  options: Options,
): string | { readonly type: string; readonly name: string } {
  const { type, name: taskName, orStart } = options;
  if (options.once === true && orStart === undefined) throw invalidField('once', 'needs --or-start');
  if (id !== undefined) {
    if ((type ?? taskName) !== undefined)
      throw invalidField('id', 'cannot be combined with --type or --name');
    if (orStart !== undefined) throw invalidField('or-start', 'needs --type and --name instead of a task id');
    return id;
  }
  if (type === undefined && taskName === undefined)
    throw invalidField('id', 'is missing: pass a task id, or --type and --name');
  if (type === undefined) throw invalidField('type', 'is required with --name');
  if (taskName === undefined) throw invalidField('name', 'is required with --type');
  return { type, name: taskName };
}

function withFlagName(error: unknown): never {
  if (!(error instanceof ConclaveError) || error.code !== 'NOT_FOUND') throw error;
  throw new ConclaveError(error.code, error.message.replace('with orStart', 'with --or-start'));
}
