/** `defineTask` and `defineWorkflow`, and the object that stands for any type of tasks. */
import { invalidField } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import type { HasTemporal, TemporalOption, ValuesOption, WithOpenValues } from '../../values/codec.ts';
import { classesIn } from '../../values/errors/error-class.ts';
import type { Handler } from '../tasks/handler.ts';
import { checkNoDaemon } from '../tasks/no-daemon.ts';
import { hookOf, type HandleOptions } from '../tasks/on-failure.ts';
import { withoutApproval } from '../tasks/type-approval.ts';
import { versionFieldsOf } from '../tasks/typed-tasks.ts';
import { listItem, type TaskHandler } from './binding.ts';
import { newDefinition, type Definition } from './definition.ts';
import { definitionKey } from './keys.ts';
import { optionsOf } from './options.ts';
import { bind, taskDriver } from './run-attempt.ts';
import type {
  ExactPlainTaskType,
  ExactTaskType,
  JsonWorkflowType,
  TaskType,
  TaskTypeOptions,
} from './types.ts';

/**
 * Defines a task type that submitters and handlers share. `type` is a name like `email.send`. Schemas may come from any Standard
 * Schema library, and may be asynchronous. Throws `INVALID`.
 *
 * For a new type whose handler has steps or waits, use `defineWorkflow`: it replays strictly, keeps exact values and retries steps.
 *
 * ```ts
 * const scan = defineTask('scan', { payload: z.object({ path: z.string() }), result: z.object({ found: z.number() }) });
 * await joinFleet({ id: 'ada', tasks: [scan.handle(async ({ payload }) => ({ found: await count(payload.path) }))] });
 * const { found } = await (await fleet.submit(scan, { path: '/etc' })).result();
 * ```
 */
export function defineTask<
  PayloadInput = unknown,
  Payload = PayloadInput,
  ResultInput = unknown,
  Result = ResultInput,
  MessageInput = unknown,
  Message = MessageInput,
  Answers = unknown,
  Values extends ValuesOption = undefined,
  Temporal extends TemporalOption = undefined,
>(
  type: string,
  options: WithOpenValues<
    TaskTypeOptions<
      PayloadInput,
      Payload,
      ResultInput,
      Result,
      MessageInput,
      Message,
      Answers,
      Values,
      Temporal
    >,
    Values
  > = {},
): [Values] extends ['exact']
  ? ExactPlainTaskType<
      PayloadInput,
      Payload,
      ResultInput,
      Result,
      MessageInput,
      Message,
      Answers,
      HasTemporal<Temporal>
    >
  : TaskType<PayloadInput, Payload, ResultInput, Result, MessageInput, Message, Answers> {
  return taskTypeOf('task', type, options as AnyOptions) as never;
}

/**
 * Defines a type of workflows. It is `defineTask` with other defaults: `replay` is `'strict'`, `values` is `'exact'`, and `steps` is
 * merged over `{ retries: 5, backoff: { firstMs: 4000 } }`. Give it `cleanupMs` if a cancellation must run its `catch` or `finally`, and
 * otherwise `cleanup: false`. Throws `INVALID`.
 *
 * ```ts
 * const order = defineWorkflow('order', { payload: z.object({ cart: z.string() }), errors: { CardDeclined }, cleanup: false });
 * const handler = order.handle(async ({ payload }, { step }) => step('charge', () => charge(payload.cart, `charge-${payload.cart}`)));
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
  Temporal extends TemporalOption = undefined,
>(
  type: string,
  options: TaskTypeOptions<
    PayloadInput,
    Payload,
    ResultInput,
    Result,
    MessageInput,
    Message,
    Answers,
    Values,
    Temporal
  > = {},
): [Values] extends ['json']
  ? JsonWorkflowType<PayloadInput, Payload, ResultInput, Result, MessageInput, Message, Answers>
  : ExactTaskType<
      PayloadInput,
      Payload,
      ResultInput,
      Result,
      MessageInput,
      Message,
      Answers,
      HasTemporal<Temporal>
    > {
  return taskTypeOf('workflow', type, options as AnyOptions) as never;
}

type AnyOptions = TaskTypeOptions<
  unknown,
  unknown,
  unknown,
  unknown,
  unknown,
  unknown,
  unknown,
  ValuesOption,
  TemporalOption
>;

function taskTypeOf(kind: 'task' | 'workflow', type: string, own: AnyOptions): Definition {
  const options = optionsOf<typeof kind, AnyOptions>(kind, type, own);
  const { version = FIRST_VERSION, changed = [], cleanupMs } = options;
  const definition = newDefinition(kind, type, {
    ...options,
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
  const { kind, type, defaults, values, marking } = definition;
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
