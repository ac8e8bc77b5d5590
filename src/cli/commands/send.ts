/** `conclave send` and `cancel-reminder`: a message to a task, addressed by its id or by its type and name. */
import { Option, type Command } from 'commander';
import { NAME_LENGTH_MAX, WAIT_MS_MAX } from '../../domain/base/workflow-bounds.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { withFleet } from '../fleet-connection.ts';
import { jsonOption, type JsonOption } from '../input/json-input.ts';
import { milliseconds, text } from '../input/values.ts';
import { printAnswer } from '../output/terminal.ts';
import { addressOf, snapshotLine, withAddress, withInstances, type AddressOptions } from './snapshot.ts';
import type { NamedSendOptions } from '../../index.ts';
import { exitCodes } from '../exit-codes.ts';

export interface MessageOptions extends AddressOptions {
  readonly message: JsonOption;
  readonly orStart?: JsonOption;
  readonly once?: true;
  readonly key?: string;
}

interface Options extends MessageOptions {
  readonly wait?: true;
  readonly delay?: number;
  readonly every?: number;
  readonly reminder?: string;
}

const label = { min: 1, max: NAME_LENGTH_MAX };

const help = `
The task reads the message with \`receive\`; an instance of a statechart takes it as an event. It is kept until it is
read. \`conclave task\` shows the unread messages, and which types the task waits for.`;

export function addSend(program: Command): void {
  withMessage(program.command('send').description('send a message to a task; returns once it is stored'))
    .option('--wait', 'for a statechart: wait for the first snapshot that includes the event, and print it')
    .option(
      '--delay <duration>',
      'make it a reminder, which the task gets after this long',
      milliseconds('delay', { min: 0, max: WAIT_MS_MAX }),
    )
    .option(
      '--every <duration>',
      'with --reminder: repeat it at this interval, which is also the default of --delay',
      milliseconds('every', { min: 1, max: WAIT_MS_MAX }),
    )
    .option(
      '--reminder <name>',
      'with --delay or --every: a name by which you can replace or cancel the reminder',
      text('reminder', label),
    )
    .addHelpText('after', help)
    .action(send);
}

export function addCancelReminder(program: Command): void {
  withAddress(
    program.command('cancel-reminder').description('cancel a reminder; exit code 1 if there is none'),
  )
    .requiredOption('--reminder <name>', 'name of the reminder', text('reminder', label))
    .action(cancelReminder);
}

/** Adds the address of a task, and the options of a message to it. */
export function withMessage(command: Command): Command {
  return withAddress(command)
    .requiredOption('--message <json>', 'JSON, @file, or - for standard input', jsonOption('message'))
    .option(
      '--or-start <json>',
      'if no open task has the name, start one with this payload',
      jsonOption('or-start'),
    )
    .option('--once', 'with --or-start: fail instead of starting a second task of that name')
    .addOption(keyOption());
}

export function keyOption(): Option {
  return new Option(
    '--key <key>',
    'idempotency key; it prevents duplicates until an hour after the task has ended',
  ).argParser(text('key', label));
}

/** Throws `INVALID`. */
export function sendOptionsOf(
  id: string | undefined,
  { orStart, once, key }: MessageOptions,
): NamedSendOptions {
  if (once === true && orStart === undefined) throw invalidField('once', 'needs --or-start');
  if (id !== undefined && orStart !== undefined)
    throw invalidField('or-start', 'needs --type and --name instead of a task id');
  return { idempotencyKey: key, orStart: orStart?.value, once };
}

async function send(id: string | undefined, options: Options, command: Command): Promise<void> {
  const { message, key: idempotencyKey, every: everyMs, delay: delayMs = everyMs, reminder } = options;
  if (everyMs !== undefined && reminder === undefined) throw invalidField('every', 'needs --reminder');
  if (reminder !== undefined && delayMs === undefined)
    throw invalidField('reminder', 'needs --delay or --every');
  if (options.wait === true && delayMs !== undefined)
    throw invalidField('wait', 'cannot be combined with --delay or --every');
  const sending = { ...sendOptionsOf(id, options), delayMs, everyMs, reminder };
  const to = await addressOf(command, id, options);
  if (options.wait === true) {
    await withInstances(command, async (client, isJson) => {
      const view = await client.request(to, message.value, sending);
      printAnswer(isJson, view, () => snapshotLine(view));
    });
    return;
  }
  await withFleet(command, async ({ fleet, print }) => {
    const receipt = await ('id' in to
      ? fleet.send(to.id, message.value, { idempotencyKey, delayMs, everyMs, reminder })
      : fleet.named(to.type, to.name).send(message.value, sending));
    const started = receipt.isStarted ? ', which it started' : '';
    const what = delayMs === undefined ? `message ${receipt.number}` : 'the reminder';
    print(receipt, () => `${what} is stored for task ${receipt.id}${started}`);
  });
}

async function cancelReminder(
  id: string | undefined,
  options: AddressOptions & { readonly reminder: string },
  command: Command,
): Promise<void> {
  const { reminder } = options;
  const to = await addressOf(command, id, options);
  await withFleet(command, async ({ fleet, print }) => {
    const isCancelled = await ('id' in to
      ? fleet.cancelReminder(to.id, reminder)
      : fleet.named(to.type, to.name).cancelReminder(reminder));
    print({ isCancelled }, () =>
      isCancelled ? `reminder ${reminder} is cancelled` : `there is no reminder ${reminder}`,
    );
    if (!isCancelled) process.exitCode = exitCodes.failed;
  });
}
