/** `conclave snapshot`: the stored state of an instance of a statechart. */
import type { Command } from 'commander';
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import { errorText } from '../../domain/base/error-text.ts';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import type { InstanceAddress } from '../../runtime/reads/index.ts';
import type { InstanceClient } from '../../sdk/client.ts';
import type { InstanceView } from '../../wire/messages/instances.ts';
import { connectOptionsOf } from '../fleet-connection.ts';
import { sharedOptionsOf } from '../input/shared-options.ts';
import { name, text } from '../input/values.ts';
import { Interrupt } from '../interrupt.ts';
import { colors, compose, type Printable } from '../output/styled.ts';
import { printAnswer, printItem } from '../output/terminal.ts';
import { lookUpId, taskArgument } from '../input/task-argument.ts';

export interface AddressOptions {
  readonly type?: string;
  readonly name?: string;
}

const help = `
A line has the state, the status of the task, and the context. If the instance has no state yet, it waits for the
first. With --follow it also waits for a task to get the name, and for the retry of a failed instance.`;

export function addSnapshot(program: Command): void {
  withAddress(
    program.command('snapshot').description('show the state and context of an instance of a statechart'),
  )
    .option('-f, --follow', 'print every stored snapshot, until the instance has completed or was cancelled')
    .addHelpText('after', help)
    .action(show);
}

/** Adds the ways to address a task. */
export function withAddress(command: Command): Command {
  return command
    .addArgument(taskArgument('[id]'))
    .option(
      '--type <type>',
      'the type of the task; pass it with --name instead of an id',
      name('type', 'type'),
    )
    .option(
      '--name <name>',
      'with --type: the name of the task',
      text('name', { min: 1, max: NAME_LENGTH_MAX }),
    );
}

/** `id` may be a name. Throws `INVALID`, and what looking that up throws. */
export async function addressOf(
  command: Command,
  id: string | undefined,
  { type, name: taskName }: AddressOptions,
): Promise<InstanceAddress> {
  if (id !== undefined) {
    if ((type ?? taskName) === undefined) return { id: await lookUpId(command, id) };
    throw invalidField('id', 'cannot be combined with --type or --name');
  }
  if (type === undefined && taskName === undefined)
    throw invalidField('id', 'is missing: pass a task id, or --type and --name');
  if (type === undefined) throw invalidField('type', 'is required with --name');
  if (taskName === undefined) throw invalidField('name', 'is required with --type');
  return { type, name: taskName };
}

/** Connects, lets `use` do its work, and closes. */
export async function withInstances(
  command: Command,
  use: (client: InstanceClient, isJson: boolean) => Promise<void>,
): Promise<void> {
  const shared = sharedOptionsOf(command);
  const { openInstanceClient } = await import('../../sdk/client.ts');
  const client = await openInstanceClient(await connectOptionsOf(shared, 'conclave'));
  try {
    await use(client, shared.isJson);
  } finally {
    await client.close();
  }
}

async function show(
  id: string | undefined,
  options: AddressOptions & { readonly follow?: true },
  command: Command,
): Promise<void> {
  const address = await addressOf(command, id, options);
  const isFollowed = options.follow === true;
  await withInstances(command, async (client, isJson) => {
    await client.check(address).catch((error: unknown) => {
      const isUnborn = 'name' in address && error instanceof ConclaveError && error.code === 'NOT_FOUND';
      if (!isFollowed || !isUnborn) throw error;
    });
    await new Promise<void>((resolve, reject) => {
      const onView = (view: InstanceView): void => {
        (isFollowed ? printItem : printAnswer)(isJson, view, () => snapshotLine(view));
        if (isFollowed) return;
        following.close();
        resolve();
      };
      const following = client.follow(address, onView, (error) =>
        error === undefined ? resolve() : reject(error),
      );
      if (isFollowed) void new Interrupt().happened.then(() => following.close()).then(resolve);
    });
  });
}

export function snapshotLine({ value, status, context, output, error }: InstanceView): Printable {
  const state = typeof value === 'string' ? value : JSON.stringify(value);
  const result = output === undefined ? '' : `  output: ${JSON.stringify(output)}`;
  const failure = error === undefined ? '' : `  error: ${errorText(error)}`;
  return compose`${colors.bold(state)}  ${colors.dim(status)}  ${JSON.stringify(context ?? null)}${result}${failure}`;
}
