/** `conclave call`, `request` and `state`: asking an actor, a workflow or a machine. */
import { actorLabel } from '../../domain/workflows/names.ts';
import { Option, type Command } from 'commander';
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import type { AnswerView } from '../../wire/messages/waits.ts';
import { exitCodes } from '../exit-codes.ts';
import { jsonOption, type JsonOption } from '../input/json-input.ts';
import { milliseconds, name, text } from '../input/values.ts';
import { printAnswer, printDiagnostic } from '../output/terminal.ts';
import { keyOption, sendOptionsOf, withMessage, type MessageOptions } from './send.ts';
import { addressOf, withInstances } from './snapshot.ts';
import { jsonBlock } from '../output/styled.ts';

interface Waiting {
  readonly waitFor: number;
  readonly key?: string;
}

const WAIT_MS = 60_000;
const label = { min: 1, max: NAME_LENGTH_MAX };

const help = `
It prints the reply as JSON. The exit code is 1 if the task rejects the request or ends first, 2 for an unknown method
or a mismatch with a schema, and 3 if there is no answer in time. Neither that nor Ctrl-C withdraws the request: use
--key, and repeat the command to wait again.`;

export function addCall(program: Command): void {
  withActor(program.command('call').description('call a method of an actor, which the first call creates'))
    .argument('<method>', 'name of the method', text('method', label))
    .argument('[argument]', 'JSON, @file, or - for standard input', jsonOption('argument'))
    .addOption(keyOption())
    .addOption(waitOption())
    .addHelpText('after', help)
    .action(call);
}

export function addRequest(program: Command): void {
  withMessage(
    program.command('request').description('send a request to a workflow or machine, and print its reply'),
  )
    .addOption(waitOption())
    .addHelpText('after', help)
    .action(request);
}

export function addState(program: Command): void {
  withActor(
    program.command('state').description("print an actor's stored state, or null if there is no such actor"),
  ).action((type: string, actorName: string, _options: object, command: Command) =>
    withInstances(command, async (client, isJson) => {
      const state = await client.state({ type, name: actorName });
      printAnswer(isJson, { state }, () => jsonBlock(state));
    }),
  );
}

function withActor(command: Command): Command {
  return command
    .argument('<type>', 'type of the actor', name('type', 'type'))
    .argument('<name>', 'name of the actor', text('name', label));
}

function waitOption(): Option {
  return new Option('--wait-for <duration>', 'how long to wait for the reply')
    .argParser(milliseconds('wait-for'))
    .default(WAIT_MS, '1m');
}

async function call(this: Command): Promise<void> {
  const [type, actorName, method, argument] = this.processedArgs as [string, string, string, JsonOption?];
  const { key: idempotencyKey, waitFor } = this.opts<Waiting>();
  const { actorStart, messageOfCall } = await import('../../wire/messages/calls.ts');
  const message = messageOfCall(method, argument?.value);
  const sending = { idempotencyKey, orStart: null, startOptions: actorStart };
  await withInstances(this, async (client, isJson) =>
    print(await client.answer({ type, name: actorName }, message, sending, waitFor), isJson, (id) =>
      actorLabel(type, actorName, id),
    ),
  );
}

async function request(
  id: string | undefined,
  options: MessageOptions & Waiting,
  command: Command,
): Promise<void> {
  const sending = sendOptionsOf(id, options);
  const to = await addressOf(command, id, options);
  await withInstances(command, async (client, isJson) =>
    print(await client.answer(to, options.message.value, sending, options.waitFor), isJson),
  );
}

async function print(
  { id, status, value }: AnswerView,
  isJson: boolean,
  labelOf?: (id: string) => string,
): Promise<void> {
  if (status === 'replied') {
    printAnswer(isJson, { id, answer: value }, () => jsonBlock(value));
    return;
  }
  const { Unanswered } = await import('../../sdk/client.ts');
  if (status !== 'rejected') throw new Unanswered(id, status, labelOf?.(id));
  const { invalidRequestIn, rejectionView } = await import('../../wire/messages/calls.ts');
  const invalid = invalidRequestIn(value);
  if (invalid !== null) throw invalid;
  // The error's own code must not choose the exit code: a method's TIMEOUT does not mean that the call may be repeated.
  const cause = rejectionView(value);
  const message = `rejected with ${cause.name}${cause.message === '' ? '' : `: ${cause.message}`}`;
  printDiagnostic(isJson, { error: { code: 'REJECTED', message, cause } }, `conclave: ${message}`);
  process.exitCode = exitCodes.failed;
}
