/** The tools that send a message or a request to a task, call an actor, and read its state. */
import { randomUUID } from 'node:crypto';
import { ConclaveError } from '../domain/base/errors.ts';
import { Unanswered } from '../sdk/client.ts';
import { actorStart, actorStateFrom, messageOfCall, rejectionView } from '../wire/messages/calls.ts';
import { TypeName } from '../wire/messages/fields.ts';
import { ReceiptSchema, SendSchema, type ReceiptView, type SendMessage } from '../wire/messages/send.ts';
import { Label, reminderFields } from '../wire/messages/workflows.ts';
import { shapeOf } from '../wire/validation/naming.ts';
import { Type } from '../wire/validation/schema.ts';
import { Closed, Count, Flag, Nullable, Text, words } from '../wire/views/views.ts';
import type { Grants } from './grants.ts';
import { askWithKey, Key, KEY_DESCRIPTION, repeatField } from './keys.ts';
import { partOf } from './parts.ts';
import { WAIT_MS } from './reading.ts';
import { checkRecipient, checkReplyAddresses } from './recipients.ts';
import { pick, toolOf, type Tool, type ToolContext } from './tool.ts';
import { isUntrusted } from './untrusted.ts';

const hints = { readOnlyHint: false, destructiveHint: true, idempotentHint: true, openWorldHint: true };
const Offset = Type.Optional(Type.Integer({ minimum: 0 }));
const messageFields = { key: Key, ...pick(SendSchema.properties, 'id', 'type', 'name', 'message') };
const offset = 'for the rest of a long value: repeat the call with its next_offset';
const ofMessage = {
  key: KEY_DESCRIPTION,
  id: 'task id; or pass type and name',
  type: 'task type, with name',
  name: 'name of the task, with type',
  message: 'any JSON, usually an object with a `type`',
};
const ofActor = { type: 'type of the actor', name: 'name of the actor', offset };
const waits = `Waits at most ${WAIT_MS / 1_000} seconds; if the status is \`waiting\`, call it again with the same key.`;

const valueFields = {
  value: Type.Unknown(),
  nextOffset: Type.Optional(
    Nullable(
      Count('offset'),
      'present if `value` is only a part of the text or JSON; null for the last part',
    ),
  ),
};
const StateSchema = Closed(valueFields);
const AnswerSchema = Closed({
  id: Text('the task that has the request'),
  status: words(['replied', 'rejected', 'waiting'], '`value` is the reply, the error, or null'),
  ...valueFields,
  ...repeatField,
});
const answerShape = shapeOf(AnswerSchema, new Map([[AnswerSchema, { value: isUntrusted }]]));

/** `key` is the model's. */
type Outgoing = SendMessage & { readonly key: string; readonly ticket?: string };

/** They cannot start a task, since that would bypass the grant to submit and its approval. */
export function sendTools({ send }: Grants): Tool[] {
  const check = async ({ ask }: ToolContext, outgoing: Outgoing): Promise<void> => {
    // A reminder can replace or crowd out one of any message type, so it needs the grant for the whole task type.
    const isReminder = (outgoing.delayMs ?? outgoing.everyMs ?? outgoing.reminder) !== undefined;
    await checkRecipient(ask, send, outgoing, isReminder ? undefined : outgoing.message);
    await checkReplyAddresses(ask, send, outgoing.message);
  };
  return [
    toolOf({
      name: 'send_message',
      description: `Sends a message to an open task, or an event to a statechart. explain_task says which types it waits for.${only(send)}`,
      hints,
      takes: Closed({ ...messageFields, ...reminderFields }),
      says: ofMessage,
      gives: shapeOf(Closed({ ...ReceiptSchema.properties, ...repeatField }), new Map()),
      run: async (context, outgoing) => {
        await check(context, outgoing);
        return store(context, outgoing);
      },
    }),
    toolOf({
      name: 'send_request',
      description: `Like send_message, but returns the reply of the workflow or statechart. ${waits}${only(send)}`,
      hints,
      takes: Closed({ ...messageFields, offset: Offset }),
      says: { ...ofMessage, offset },
      gives: answerShape,
      run: async (context, { offset: from, ...outgoing }, signal) => {
        await check(context, outgoing);
        return answerTo(context, outgoing, signal, from);
      },
    }),
  ];
}

export function cancelReminderTool({ send }: Grants): Tool {
  return toolOf({
    name: 'cancel_reminder',
    description:
      'Cancels a delayed message of a task by its name. Like setting one, this needs the grant for every message to that task type.',
    hints,
    takes: Closed({ ...pick(SendSchema.properties, 'id', 'type', 'name'), reminder: Label }),
    says: { ...pick(ofMessage, 'id', 'type', 'name'), reminder: 'name of the reminder' },
    gives: shapeOf(Closed({ isCancelled: Flag('false if there is no such reminder') }), new Map()),
    run: async ({ ask }, { reminder, ...to }) => {
      await checkRecipient(ask, send, to);
      return ask('cancelReminder', { ...to, cancelReminder: reminder, key: randomUUID() });
    },
  });
}

export function callTool({ call, send }: Grants): Tool {
  return toolOf({
    name: 'call_actor',
    description: `Calls a method of an actor, and returns its result. The first call to a name creates the actor. ${waits}${only(call)}`,
    hints,
    takes: Closed({
      key: Key,
      type: TypeName,
      name: Label,
      method: Label,
      argument: Type.Optional(Type.Unknown()),
      offset: Offset,
    }),
    says: {
      ...ofActor,
      key: KEY_DESCRIPTION,
      method: 'name of the method',
      argument: 'its one argument: any JSON',
    },
    gives: answerShape,
    run: async (context, { method, argument, offset: from, ...to }, signal) => {
      const message = messageOfCall(method, argument);
      await checkRecipient(context.ask, call, to, message);
      await checkReplyAddresses(context.ask, send, message);
      return answerTo(context, { ...to, message, orStart: actorStart }, signal, from);
    },
  });
}

export const actorState = toolOf({
  name: 'read_state',
  description: 'Returns the stored state of an actor, or null if nobody has called it or it has ended.',
  hints: { readOnlyHint: true },
  takes: Closed({ type: TypeName, name: Label, offset: Offset }),
  says: ofActor,
  gives: shapeOf(StateSchema, new Map([[StateSchema, { value: isUntrusted }]])),
  run: async ({ ask, longValues, proposer }, { offset: from = 0, type, name }) => {
    const reading = { about: [proposer, 'state', type, name], offset: from };
    const next = longValues.next(reading);
    if (next !== undefined) return { value: next.text, nextOffset: next.nextOffset };
    const value = await actorStateFrom((query) => ask('workflow', query), { type, name });
    return wholeOrPart(value, from, longValues.begin(value, reading));
  },
});

function only(grants: Grants['send']): string {
  return grants === '*'
    ? ''
    : ` Only these task types, or after # only that message type or method: ${grants.join(', ')}.`;
}

async function store(
  { ask, keyOf }: ToolContext,
  { key: chosen, ...outgoing }: Outgoing,
): Promise<ReceiptView> {
  try {
    return (await askWithKey(ask, 'send', { ...outgoing, idempotencyKey: keyOf(chosen) })) as ReceiptView;
  } catch (error) {
    if (!(error instanceof ConclaveError) || error.code !== 'NOT_FOUND') throw error;
    throw new ConclaveError(error.code, error.message.replace(/; send with orStart.*/, ''));
  }
}

/** A rejection is a result and not an error of the tool, because its text must be labelled as untrusted. */
async function answerTo(
  context: ToolContext,
  outgoing: Outgoing,
  signal: AbortSignal,
  from?: number,
): Promise<object> {
  const ticket = randomUUID();
  const stop = new AbortController();
  const timer = setTimeout(() => stop.abort(), WAIT_MS);
  const stopped = AbortSignal.any([stop.signal, signal, context.closing ?? signal]);
  try {
    // After a repeated key, the receipt has the ticket of the first request.
    const receipt = { ticket, ...(await store(context, { ...outgoing, ticket })) };
    const mark = receipt.ticket === ticket ? {} : { isRepeat: true };
    const answer = await context.answer(receipt.ticket, stopped).catch((error: unknown) => {
      if (stopped.aborted) return null;
      throw error;
    });
    if (answer === null) return { id: receipt.id, status: 'waiting', value: null, ...mark };
    const { id, status, value } = answer;
    if (status === 'replied') return { id, status, ...wholeOrPart(value, from), ...mark };
    if (status !== 'rejected') throw new Unanswered(id, status);
    const { stack: _, ...error } = rejectionView(value);
    return { id, status, ...wholeOrPart(error, from), ...mark };
  } finally {
    clearTimeout(timer);
  }
}

function wholeOrPart(
  value: unknown,
  from = 0,
  part = partOf(value, { field: 'offset', offset: from }),
): object {
  const { text, nextOffset } = part;
  return from === 0 && nextOffset === null ? { value } : { value: text, nextOffset };
}
