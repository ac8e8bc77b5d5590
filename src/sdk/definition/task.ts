/** `defineTask` and `defineWorkflow`, and the object that stands for any type of tasks. */
import { invalidField } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import type { ValuesOption } from '../../values/codec.ts';
import { classesIn } from '../../values/errors/error-class.ts';
import type { StandardSchema } from '../../values/standard-schema.ts';
import type { Handler } from '../tasks/handler.ts';
import { checkNoDaemon } from '../tasks/no-daemon.ts';
import { hookOf, type HandleOptions } from './on-failure.ts';
import { withoutApproval } from '../tasks/type-approval.ts';
import { versionFieldsOf } from './typed-tasks.ts';
import { listItem, type TaskHandler } from './binding.ts';
import { newDefinition, type Definition } from './definition.ts';
import { definitionKey } from './keys.ts';
import { optionsOf } from './options.ts';
import { bind, taskDriver } from './run-attempt.ts';
import type { TaskType, TaskTypeOptions, WorkflowType, WorkflowTypeOptions } from './types.ts';
import type { IndexFields } from './indexing.ts';

/**
 * Defines a task type that submitters and handlers share. `type` is a name like `email.send`. Schemas may come from any Standard
 * Schema library, and may be asynchronous. Throws `INVALID`.
 *
 * Its handler has no steps or waits. For those, use `defineWorkflow`.
 *
 * ```ts
 * const scan = defineTask('scan', {
 *   payload: z.object({ path: z.string() }),
 *   result: z.object({ found: z.number() }),
 * });
 * ```
 */
export function defineTask<
  PayloadInput = unknown,
  Payload = PayloadInput,
  ResultInput = unknown,
  Result = ResultInput,
>(
  type: string,
  options: TaskTypeOptions<PayloadInput, Payload, ResultInput, Result> = {},
): TaskType<PayloadInput, Payload, ResultInput, Result> {
  const own = options as TaskTypeOptions;
  const all = optionsOf<'task', TaskTypeOptions>('task', type, own);
  return taskTypeOf('task', type, all, { goesToAnyAgent: own.values === undefined }) as never;
}

/**
 * Defines a workflow type. Its handler has steps and waits, and must be deterministic, because it is replayed from the task's journal.
 * Throws `INVALID`.
 *
 * ```ts
 * const order = defineWorkflow('order', { payload: z.object({ cart: z.string() }) });
 * const handler = order.handle(({ payload: { cart } }, { step }) =>
 *   step('charge', () => charge(cart, `charge-${cart}`)),
 * );
 * ```
 */
export function defineWorkflow<
  PayloadInput = unknown,
  Payload = PayloadInput,
  ResultInput = unknown,
  Result = ResultInput,
  MessageInput = unknown,
  Message = MessageInput,
  Answers = unknown,
  Values extends ValuesOption = 'exact',
  Fields extends IndexFields = IndexFields,
>(
  type: string,
  options: WorkflowTypeOptions<PayloadInput, Payload, ResultInput, Result, Fields> &
    InferredOptions<MessageInput, Message, Answers, Values> = {},
): WorkflowType<{
  payloadInput: PayloadInput;
  payload: Payload;
  resultInput: ResultInput;
  result: Result;
  messageInput: MessageInput;
  message: Message;
  answers: Answers;
  values: Values;
  index: Fields;
}> {
  const all = optionsOf<'workflow', WorkflowTypeOptions>('workflow', type, options as WorkflowTypeOptions);
  return taskTypeOf('workflow', type, all) as never;
}

/** The options that give a workflow its types beyond the payload and the result. */
interface InferredOptions<MessageInput, Message, Answers, Values> {
  readonly messages?: StandardSchema<MessageInput, Message> | undefined;
  readonly answers?: Answers | undefined;
  readonly values?: Values | undefined;
}

function taskTypeOf(
  kind: 'task' | 'workflow',
  type: string,
  options: WorkflowTypeOptions,
  more?: Pick<Definition, 'goesToAnyAgent'>,
): Definition {
  const { version = FIRST_VERSION, changed = [], cleanupMs } = options;
  const definition = newDefinition(kind, type, {
    ...options,
    ...more,
    options,
    version,
    payload: options.payload ?? null,
    result: options.result ?? null,
    messages: options.messages ?? null,
    values: options.values === 'exact' ? 'exact' : undefined,
    changed: [...changed],
    steps: options.steps && { ...options.steps },
    errors: classesIn(options.errors, 'type'),
    cleanupMs: cleanupMs === undefined ? undefined : Math.ceil(cleanupMs),
  });
  return typeFrom(definition, (run: Handler, handleOptions?: HandleOptions) => {
    if (typeof run !== 'function') throw invalidField('handler', 'must be a function');
    const hook = hookOf(handleOptions, definition);
    return listItem(bind(definition, taskDriver(definition, run), { hook }));
  });
}

/** Completes a definition with the methods that users call. */
export function typeFrom<Defined extends Definition, Handle extends (...args: never[]) => TaskHandler>(
  definition: Defined,
  handle: Handle,
): Defined & Pick<TaskType, 'task'> & { readonly handle: Handle } {
  const { kind, type, defaults, marking } = definition;
  const values = definition.goesToAnyAgent === true ? undefined : definition.values;
  const cannotBeDaemon = kind === 'machine' || (kind !== 'actor' && definition.replay === 'strict');
  const task: TaskType['task'] = (payload, options = {}) => {
    const made = {
      ...marking?.payloadFields?.(payload),
      ...versionFieldsOf(definition),
      ...(typeof defaults === 'function' ? withoutApproval(defaults(payload)) : defaults),
      ...given(options),
      ...(values && { values }),
      type,
      payload,
      [definitionKey]: definition as never,
    };
    return cannotBeDaemon ? checkNoDaemon(made, kind === 'machine' ? 'be a machine' : 'be a workflow') : made;
  };
  return Object.assign(definition, { task, handle, [definitionKey]: definition });
}
