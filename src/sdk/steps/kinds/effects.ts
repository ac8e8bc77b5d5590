/** `start`, `send` and `continueAsNew`. The leader does the first two in the entry that stores their record, so each happens once. */
import { invalidField } from '../../../domain/base/errors.ts';
import { isRecord } from '../../../domain/base/fields.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import { checkNames } from '../../../wire/validation/unknown-name.ts';
import { asSent, received } from '../../tasks/standard-schema.ts';
import { asStart, isTaskType, versionFieldsOf } from '../../tasks/task-type.ts';
import type { TaskInput } from '../../tasks/task.ts';
import { Continuation } from '../continuation.ts';
import { failedEnd } from '../journal/ends.ts';
import { checkPayload, messageOf } from './input.ts';
import type { Journal } from '../journal/journal.ts';
import type { End, Operation } from '../journal/operation.ts';
import { checkedOptions, flagCheck } from './options.ts';
import type { CancellableOptions, NamedRecipient, Recipient } from '../steps.ts';
import { eventMarksFor } from '../../tasks/marked-values.ts';
import { defaultStartOf } from '../../tasks/named.ts';

type Outgoing = NonNullable<Changes['sends']>[number];

export function start(
  journal: Journal,
  name: string,
  given: TaskInput,
  options: CancellableOptions = {},
): Promise<unknown> {
  const { mailbox } = journal;
  const run = async (operation: Operation): Promise<End> => {
    if (operation.saved === undefined) {
      const task = messageOf(given, 'task');
      await checkPayload(given, task, 'task');
      // A retry with `from` may have left the answer to an earlier start.
      const earlier = mailbox.starts.get(name);
      mailbox.starts.delete(name);
      const read = earlier === undefined ? {} : { read: [earlier.number] };
      const refused = await stored(journal, operation, { starts: [{ key: name, task }], ...read });
      if (refused !== null) return refused;
    }
    // A fetch that is under way may have been answered before the commit.
    for (let fetches = 0; fetches < 2 && !mailbox.starts.has(name); fetches += 1) await mailbox.fetch();
    journal.scopes.handler.schedule();
    const answer = mailbox.starts.get(name);
    if (answer === undefined)
      return journal.fail(new Error(`the id of the task of start ${name} is no longer kept`), operation);
    const { id, number } = answer;
    return {
      outcome: { value: { id } },
      record: { value: { id } },
      changes: { read: [number] },
      stored: 'lazily',
    };
  };
  return journal.begin(name, 'start', () => ({
    ...cancelFields(options),
    needsOrder: 'start',
    replay: ({ value }) => ({ value }),
    run,
  }));
}

export function send(
  journal: Journal,
  name: string,
  to: Recipient,
  message: unknown,
  options: CancellableOptions = {},
): Promise<unknown> {
  const run = async (operation: Operation): Promise<End> => {
    const refused =
      operation.saved === undefined
        ? await stored(journal, operation, { sends: [await outgoingOf(to, message)] })
        : null;
    return refused ?? { outcome: { value: undefined }, record: { value: null }, stored: 'lazily' };
  };
  return journal.begin(name, 'send', () => ({
    ...cancelFields(options),
    needsOrder: 'send',
    replay: () => ({ value: undefined }),
    run,
  }));
}

/** Throws `Cancelled`, `INVALID` or `TOO_LARGE`, and `CONFLICT` if the leader is too old. */
export function continueAsNew(journal: Journal, payload: unknown): Continuation {
  const problem = journal.recorder.require('continueAsNew');
  if (problem !== null) void journal.fail(problem);
  const continuation = new Continuation(asSent(payload, 'payload'));
  journal.lifecycle.continuing(continuation);
  return continuation;
}

function cancelFields(options: CancellableOptions): CancellableOptions {
  return checkedOptions(options, { cancellable: flagCheck }, '{ cancellable: false }');
}

/** Returns the failure if the leader refuses the changes for good, for example because the recipient has ended. */
export async function stored(
  journal: Journal,
  operation: Operation,
  changes: Changes,
  record: unknown = null,
): Promise<End | null> {
  try {
    await journal.commit({ ...changes, values: [journal.recorder.open(operation, record)] });
    return null;
  } catch (error) {
    journal.records.refused(operation);
    return failedEnd(error);
  }
}

/** Throws `INVALID`. */
export async function outgoingOf(to: Recipient, content: unknown): Promise<Outgoing> {
  const message = asSent(content, 'message');
  const given: unknown = to;
  if (typeof to === 'string') return { to: { id: to }, message };
  if (!isRecord(given)) throw invalidField('to', "must be a task's id, or like { type, name }");
  if ('id' in to) return { to: { id: to.id }, message };
  checkNames<NamedRecipient>(to, {
    type: true,
    name: true,
    orStart: true,
    startOptions: true,
    once: flagCheck,
  });
  const definition = isTaskType(to.type) ? to.type : null;
  const { name, orStart: payload = defaultStartOf(definition), startOptions, once } = to;
  const type = definition?.type ?? (to.type as string);
  await received(definition?.messages ?? null, structuredClone(message), 'message');
  const outgoing = {
    to: { type, name },
    message,
    ...eventMarksFor(definition, content),
    ...versionFieldsOf(definition),
  };
  if (once === true && payload === undefined) throw invalidField('once', 'requires orStart');
  if (payload === undefined) return outgoing;
  const task = definition?.task(payload, startOptions) ?? { ...startOptions, type, payload };
  const copy = messageOf(task, 'orStart');
  await checkPayload(task, copy, 'orStart');
  return {
    ...outgoing,
    orStart: asStart(copy) as NonNullable<Outgoing['orStart']>,
    ...(once === true && { once }),
  };
}
