/** Calls on tasks that wait: handles by name, and reading what a task keeps. */
import { NAME_LENGTH_MAX, NO_MESSAGE } from '../../domain/base/workflow-bounds.ts';
import { invalidField, renamed } from '../../domain/base/errors.ts';
import { isTypeName, nameProblem } from '../../lib/parse/name.ts';
import type { WorkflowQuery } from '../../wire/messages/send.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import type {
  NamedRequestOptions,
  NamedTaskHandle,
  NamedSendOptions,
  Workflow,
  WorkflowOptions,
} from '../tasks/named.ts';
import type { ResultOptions, TaskHandle, TaskInput } from '../tasks/task.ts';
import { untilAborted } from '../../lib/until-aborted.ts';
import type { Outbound } from '../requests/sends.ts';
import type { FleetSession } from './session.ts';
import { asSent } from './submit.ts';
import { sendMessage, signalIn, taskHandle, checkedMessage } from './tasks.ts';
import { flag } from '../options/option-values.ts';
import { replyTo } from './request.ts';
import { waitChecks } from '../requests/wait-limit.ts';
import { answerSchemaFor } from '../tasks/answers.ts';
import { reminderFieldsOf, reminderNames } from '../tasks/reminders.ts';
import { codecFor, markedMessageFor } from '../../values/codec.ts';
import { definitionOf } from '../definition/definition.ts';
import { definitionKey } from '../definition/keys.ts';
import {
  asStart,
  defaultStartOf,
  checkedCopies,
  hasSchema,
  isTaskType,
  versionFieldsOf,
} from '../definition/typed-tasks.ts';
import type { CallableType, NamingType, TaskType } from '../definition/types.ts';

export function namedHandle(session: FleetSession, given: string | TaskType, name: string): unknown {
  const definition = isTaskType(given) ? given : null;
  const type = definition?.type ?? (given as string);
  if (typeof type !== 'string' || !isTypeName(type)) throw invalidField('type', nameProblem('type'));
  if (typeof name !== 'string' || name === '' || name.length > NAME_LENGTH_MAX)
    throw invalidField('name', `must be a string of 1 to ${NAME_LENGTH_MAX} characters`);
  const find = () => session.caller.call('workflow', { type, name, message: NO_MESSAGE });
  const current = async (): Promise<TaskHandle> => taskHandle(session, (await find()).id, definition);
  const currentFor = (options: ResultOptions | undefined): Promise<TaskHandle> => {
    const signal = signalIn(options);
    return untilAborted(current(), signal);
  };
  const handle: NamedTaskHandle = {
    type,
    name,
    current,
    status: async () => (await find()).status,
    assigned: async () => (await current()).assigned(),
    outcome: async (options) => (await currentFor(options)).outcome(options),
    result: async (options) => (await currentFor(options)).result(options),
    cancel: async (options) => (await current()).cancel(options),
    async *output(options) {
      yield* (await current()).output(options);
    },
    workflow: (options = {}) => readWorkflow(session, { type, name }, options),
    send: (message, options = {}) =>
      sendByName(session, definition, { type, name, message }, options, (outbound) =>
        sendMessage(session, outbound, definition),
      ),
    cancelReminder: (reminder) => session.wait(session.sends.cancelReminder({ type, name }, reminder)),
    request: (message, options = {}) =>
      requestByName(session, definition, { type, name, message }, options) as never,
  };
  if (definitionOf(definition)?.kind !== 'machine') return handle;
  return (given as unknown as NamingType<unknown>)[definitionKey].instanceHandle(handle, session as never);
}

export function actorHandle<Handle>(session: FleetSession, type: CallableType<Handle>, name: string): Handle {
  if (!isTaskType(type) || definitionOf(type)?.kind !== 'actor')
    throw invalidField('type', 'must be what defineActor returns');
  return type[definitionKey].actorHandle(
    namedHandle(session, type, name) as NamedTaskHandle,
    session as never,
  );
}

const messageChecks = { idempotencyKey: true, orStart: true, once: flag, startOptions: true };
const sendChecks = { ...messageChecks, ...reminderNames };

export const requestChecks = { ...messageChecks, ...waitChecks };

interface NamedMessage {
  readonly type: string;
  readonly name: string;
  readonly message: unknown;
  /** For a call of an actor: the JSON text of its caller. */
  readonly as?: string;
}

export async function requestByName(
  session: FleetSession,
  definition: TaskType | null,
  addressed: NamedMessage,
  options: NamedRequestOptions,
): Promise<unknown> {
  checkNames<NamedRequestOptions>(options, requestChecks);
  const { timeoutMs: _ms, signal: _signal, ...sending } = options;
  const { messages = null, answers } = definition ?? {};
  const schema = answerSchemaFor(answers, addressed.message);
  const send = async (outbound: Outbound) =>
    session.sends.request(
      messages === null ? outbound : await checkedMessage(session, outbound, definition, messages),
    );
  const callee = `${addressed.type} ${addressed.name}`;
  const reply = await replyTo(
    session,
    callee,
    () => sendByName(session, definition, addressed, sending, send),
    options,
  );
  return schema === null && reply.marks === undefined
    ? reply.json
    : await session.wait(codecFor(definition, 'answer').receive(schema, reply, 'answer'));
}

/** Checks the options, and gives the message with them to `send`. */
export async function sendByName<Sent>(
  session: FleetSession,
  definition: TaskType | null,
  addressed: NamedMessage,
  options: NamedSendOptions,
  send: (outbound: Outbound) => Promise<Sent>,
): Promise<Sent> {
  checkNames<NamedSendOptions>(options, sendChecks);
  const { type } = addressed;
  const { orStart: payload = defaultStartOf(definition), startOptions, idempotencyKey } = options;
  const once = options.once === true && { once: true };
  if (once && payload === undefined) throw invalidField('once', 'requires orStart');
  const outgoing = {
    idempotencyKey,
    ...addressed,
    ...reminderFieldsOf(options),
    ...markedMessageFor(definition, addressed.message),
    ...versionFieldsOf(definition),
  };
  if (payload === undefined) return await send(outgoing);
  const task: TaskInput = definition?.task(payload, startOptions) ?? { ...startOptions, type, payload };
  const checked = hasSchema(task)
    ? await checkedStart(session, task, definition)
    : asSent(session, task, 'start');
  return await send(
    Object.assign(outgoing, { minVersion: task.minVersion, orStart: asStart(checked) }, once),
  );
}

async function checkedStart(
  session: FleetSession,
  task: TaskInput,
  definition: TaskType | null,
): Promise<TaskInput> {
  const copies = checkedCopies([asSent(session, task, 'start')], [definition]).catch((error: unknown) => {
    throw renamed(error, (field) => field.replace(/^tasks\.0(\.payload)?/, 'orStart'));
  });
  return (await session.wait(copies))[0] as TaskInput;
}

/** Reads every page. A task that changes between two pages may have items missing or repeated. */
export async function readWorkflow(
  { caller }: FleetSession,
  address: Pick<WorkflowQuery, 'id' | 'type' | 'name'>,
  options: WorkflowOptions,
): Promise<Workflow> {
  checkNames<WorkflowOptions>(options, { value: true, preview: true });
  const { next, totals: _, ...first } = await caller.call('workflow', { ...address, ...options });
  let whole = first;
  for (let cursor = next; cursor !== null;) {
    const page = await caller.call('workflow', { id: first.id, ...options, cursor });
    whole = {
      ...whole,
      saved: [...whole.saved, ...page.saved],
      messages: [...whole.messages, ...page.messages],
      children: [...whole.children, ...page.children],
    };
    cursor = page.next;
  }
  return whole;
}

export async function readReminders(
  { caller }: FleetSession,
  id: string,
): Promise<NonNullable<Workflow['reminders']>> {
  const { reminders } = await caller.call('workflow', { id, message: NO_MESSAGE, details: true });
  return reminders ?? { total: 0, first: [] };
}
