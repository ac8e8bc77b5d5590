/**
 * Task types that sender and handler share: one definition says what a task is given and what comes back, for the
 * compiler and, by its schemas, for what really arrives.
 */
import {
  ConclaveError,
  invalidField,
  invalidFields,
  PROBLEMS_MAX,
  type FieldProblem,
} from '../domain/model/errors.ts';
import { given, isRecord } from '../domain/model/fields.ts';
import { isName } from '../domain/model/ids.ts';
import type { Handler, HandlerContext, RunningTask } from '../runtime/agent/attempts.ts';
import { DEPTH_MAX } from '../wire/codec.ts';
import { checkNames } from '../wire/unknown-name.ts';
import type { EndedView } from './awaiting.ts';
import { asSent, isStandardSchema, received, type StandardSchema } from './standard-schema.ts';
import { unpacked } from '../wire/packed.ts';
import type { TaskInput, TaskOptions, TaskOutcome } from './task.ts';

export interface TaskTypeOptions<PayloadInput, Payload, ResultInput, Result> {
  /**
   * What a task is given. Senders give the schema's input, which is sent as it is; handlers get its output. Default:
   * anything, and handlers get `unknown`.
   */
  readonly payload?: StandardSchema<PayloadInput, Payload> | undefined;
  /** What comes back. Handlers return the schema's input; `result()` gives its output. Default: anything, as `unknown`. */
  readonly result?: StandardSchema<ResultInput, Result> | undefined;
  /**
   * What its tasks say unless their sender does: `{ maxRetries: 5, priority: 8 }`, or a function that makes it from the
   * payload. Default: nothing.
   */
  readonly defaults?: TaskOptions | ((payload: PayloadInput) => TaskOptions) | undefined;
}

/** A handler with the type that it is for: an item of `tasks` of `joinFleet`. */
export interface TaskHandler {
  /** As in `defineTask`. */
  readonly type: string;
  readonly handler: Handler;
}

/** Where a task says of which definition it is; the same in every copy of this package. */
const taskType: unique symbol = Symbol.for('conclave.taskType');

/** A task as `TaskType.task` makes it: `submit` checks its payload, and its result has a type. */
export interface TypedTask<Result = unknown> extends TaskInput {
  readonly [taskType]: TaskType<unknown, unknown, unknown, Result>;
}

/** A type of task, as `defineTask` makes it. */
export interface TaskType<
  PayloadInput = unknown,
  Payload = PayloadInput,
  ResultInput = unknown,
  Result = ResultInput,
> {
  /** Name of the type. */
  readonly type: string;
  /** Null: anything. */
  readonly payload: StandardSchema<PayloadInput, Payload> | null;
  /** Null: anything. */
  readonly result: StandardSchema<ResultInput, Result> | null;
  /** A task to submit, alone or in a list with others. It is checked when it is submitted. */
  task(payload: PayloadInput, options?: TaskOptions): TypedTask<Result>;
  /**
   * A handler for `tasks` of `joinFleet`. The attempt fails with `INVALID`, and is retried as after any failure, when the
   * payload does not fit the schema (a sender without it, or with another version) or when the result does not.
   */
  handle(
    run: (task: RunningTask<Payload>, context: HandlerContext) => ResultInput | Promise<ResultInput>,
  ): TaskHandler;
}

/**
 * Defines a type of task once, for those who submit it and those who handle it. `type`: 1–63 of `A-Za-z0-9_-`. Schemas
 * may be of any library that follows Standard Schema, and may be asynchronous. Throws `INVALID`.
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
>(
  type: string,
  options: TaskTypeOptions<PayloadInput, Payload, ResultInput, Result> = {},
): TaskType<PayloadInput, Payload, ResultInput, Result> {
  checkDefinition(type, options);
  const { payload = null, result = null, defaults = {} } = options;
  const definition: TaskType<PayloadInput, Payload, ResultInput, Result> = {
    type,
    payload,
    result,
    task: (sent, more = {}) => ({
      ...(typeof defaults === 'function' ? defaults(sent) : defaults),
      ...given(more),
      type,
      payload: sent,
      [taskType]: definition,
    }),
    handle: (run) => {
      if (typeof run !== 'function') throw invalidField('handler', 'must be a function');
      const handler: Handler = async (task, context) => {
        const taken = { ...task, payload: await received(payload, task.payload, 'payload') };
        const returned = await run(taken, context);
        if (result !== null) await checkResult(result, returned);
        return returned;
      };
      return { type, handler };
    },
  };
  return definition;
}

function checkDefinition(type: string, options: object): void {
  checkNames<TaskTypeOptions<unknown, unknown, unknown, unknown>>(options, {
    payload: true,
    result: true,
    defaults: true,
  });
  const fields: FieldProblem[] = [];
  if (typeof type !== 'string' || !isName(type))
    fields.push({ field: 'type', message: 'must be 1–63 of A-Z a-z 0-9 _ -' });
  for (const field of ['payload', 'result'] as const) {
    const schema = (options as Readonly<Record<string, unknown>>)[field];
    if (schema !== undefined && !isStandardSchema(schema))
      fields.push({ field, message: 'must be a Standard Schema, as zod, valibot and arktype make them' });
  }
  if (fields.length > 0) throw invalidFields(fields);
}

async function checkResult(schema: StandardSchema, returned: unknown): Promise<void> {
  const arriving = arrivingAs(returned);
  if (arriving !== null) await received(schema, arriving.value, 'result');
}

/** Null: it cannot be sent, which whoever reports it finds out and says. */
function arrivingAs(returned: unknown): { readonly value: unknown } | null {
  try {
    return { value: asSent(returned, 'result') };
  } catch {
    return null;
  }
}

/** What `submit` takes behind a type: a payload, unless anything will do. */
export type PayloadOf<Input> = unknown extends Input
  ? [payload?: Input, options?: TaskOptions]
  : [payload: Input, options?: TaskOptions];

export function isTaskType(value: unknown): value is TaskType {
  return isRecord(value) && typeof value['task'] === 'function' && typeof value['handle'] === 'function';
}

/** Null: a plain task, of which nothing is known but its name. */
export function typeOf(task: TaskInput | undefined): TaskType | null {
  return isRecord(task) ? ((task as Partial<TypedTask>)[taskType] ?? null) : null;
}

/** As it is sent. */
export function untyped(task: TaskInput): TaskInput {
  if (typeOf(task) === null) return task;
  const { [taskType]: _, ...sent } = task as TypedTask;
  return sent;
}

export function hasSchema(task: TaskInput): boolean {
  return (typeOf(task)?.payload ?? null) !== null;
}

/**
 * The tasks as they are now: their sender may change them while schemas take their time. Throws `INVALID` with every field that
 * cannot be sent, or else with those that a schema refuses.
 */
export async function checkedCopies(
  tasks: readonly TaskInput[],
  types: readonly (TaskType | null)[],
): Promise<TaskInput[]> {
  const copies = asSent(tasks, 'tasks', DEPTH_MAX) as TaskInput[];
  const fields: FieldProblem[] = [];
  for (const [i, task] of copies.entries()) {
    const schema = types[i]?.payload ?? null;
    const field = `tasks.${i}.payload`;
    if (schema === null) continue;
    try {
      await received(schema, asSent(task.payload, field), field);
    } catch (error) {
      if (!(error instanceof ConclaveError) || error.code !== 'INVALID') throw error;
      fields.push(...error.fields);
    }
    if (fields.length >= PROBLEMS_MAX) break;
  }
  if (fields.length > 0) throw invalidFields(fields.slice(0, PROBLEMS_MAX));
  return copies;
}

/** `ended`: as it was heard, with the result as it is stored. */
export function outcomeOf({ id, agent, attempt, status, result, error }: EndedView): TaskOutcome {
  if (status === 'completed') return { id, agent, attempt, status, result: unpacked(result) };
  return { id, agent, attempt, status, ...(error === undefined ? {} : { error }) };
}

/** With its result as the schema gives it. Throws `INVALID`. */
export async function checkedOutcomeOf<Result>(
  ended: EndedView,
  schema: StandardSchema<unknown, Result>,
): Promise<TaskOutcome<Result>> {
  const outcome = outcomeOf(ended);
  if (outcome.status !== 'completed') return outcome;
  return { ...outcome, result: await received(schema, outcome.result, 'result') };
}
