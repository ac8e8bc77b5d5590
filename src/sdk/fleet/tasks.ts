/** Calls on tasks that have been submitted. */
import { hookedTask } from '../hooks/hooked-task.ts';
import { counted } from '../../lib/counted.ts';
import { ConclaveError, invalidField, type ErrorCode } from '../../domain/base/errors.ts';
import type { BulkChange } from '../../domain/tasks/decide-bulk.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { checkNames, checkObject } from '../../wire/validation/unknown-name.ts';
import {
  inSteps,
  type BulkCancelOptions,
  type BulkRetryOptions,
  type BulkResult,
  type TaskSelection,
} from './bulk.ts';
import { asSent, type StandardSchema } from '../../values/standard-schema.ts';
import { atCall } from '../requests/stack.ts';
import {
  resultOf,
  type CancelOptions,
  type Receipt,
  type ResultOptions,
  type RetryOptions,
  type SendOptions,
  type TaskCount,
  type TaskFilter,
  type TaskHandle,
  type TaskOutcome,
  type TaskPage,
  type TaskViewOptions,
} from '../tasks/task.ts';
import type { FleetSession } from './session.ts';
import { readOutput } from './output.ts';
import type { Outbound } from '../requests/sends.ts';
import { abortSignal, callback, flag } from '../options/option-values.ts';
import type { TaskView } from '../../wire/views/views.ts';
import { addressIn, withLargeValues } from '../requests/large-values.ts';
import { untilAborted } from '../../lib/until-aborted.ts';
import { plainAwait } from '../requests/awaiter.ts';
import type { EndedView } from '../requests/outcome-poller.ts';
import type { RetryPlan } from '../../domain/tasks/decide-retry.ts';
import { present } from '../../lib/assert.ts';
import { readFiltered } from './slow-reads.ts';
import { reminderFieldsOf, reminderNames } from '../tasks/reminders.ts';
import { checkSent, isExact, markedMessageFor } from '../../values/codec.ts';
import { checkedOutcomeOf, outcomeOf, versionFieldsOf } from '../definition/typed-tasks.ts';
import type { TaskType } from '../definition/types.ts';
import { sentFilter } from '../definition/typed-filter.ts';
import { given } from '../../domain/base/fields.ts';

export function taskHandle<Result>(
  session: FleetSession,
  id: string,
  type?: TaskType<unknown, unknown, unknown, Result> | null,
): TaskHandle<Result> {
  const { outcomes, assignments } = session.awaiting;
  const outcome = async (options?: ResultOptions): Promise<TaskOutcome<Result>> => {
    const signal = signalIn(options);
    try {
      const view =
        (await session.wait(session.outcomes.until<EndedView>({ id }, signal))) ??
        (await outcomes.wait(id, signal));
      // Its result is gone, and must not pass for `undefined`.
      if (view.status === 'completed' && view.error !== undefined)
        throw new ConclaveError(view.error.code as ErrorCode, view.error.message);
      const ended = view.resultPreview === undefined ? view : await withResult(session, view, signal);
      return type === null || type === undefined || (type.result === null && !isExact(type))
        ? (outcomeOf(ended) as TaskOutcome<Result>)
        : await session.wait(checkedOutcomeOf(ended, type));
    } catch (error) {
      throw atCall(error);
    }
  };
  return {
    id,
    status: () => statusOf(session, id),
    assigned: () => assignments.wait(id),
    outcome,
    result: async (options) => resultOf(await outcome(options)),
    output: (options) => readOutput(session, id, options),
    cancel: (options = {}) => cancelTask(session, id, options),
    send: (message, options = {}) =>
      sendToTask(session, { id, ...versionFieldsOf(type) }, message, options, type),
  };
}

/** Like the wait for an outcome, this outlasts elections and a value stream that cannot be read. */
async function withResult(session: FleetSession, view: EndedView, signal?: AbortSignal): Promise<EndedView> {
  const address = addressIn(view, 'result');
  if (address === null) return view;
  const text = session.caller.readValue(address, {}, { timeoutMs: Infinity, wait: plainAwait, signal });
  return { ...view, result: (await session.wait(untilAborted(text, signal))).toString() };
}

/** Options that are no object are ignored, since `task` may be passed as a callback that gets an index. */
export async function readTask(
  { caller }: FleetSession,
  id: string,
  given?: TaskViewOptions,
): Promise<TaskView> {
  const options: TaskViewOptions = isRecord(given) ? given : {};
  checkNames<TaskViewOptions>(options, { previews: flag });
  const task = await caller.call('task', { id });
  return options.previews === true ? task : await withLargeValues(caller, task);
}

async function statusOf({ caller }: FleetSession, id: string): Promise<TaskView['status']> {
  const { status, successor } = await caller.call('task', { id });
  return successor === undefined ? status : (await caller.call('task', { id, latest: true })).status;
}

/** Throws `INVALID`. Anything but an object is ignored, since `result` may be passed as a callback that gets arguments. */
export function signalIn(options: ResultOptions | undefined): AbortSignal | undefined {
  if (typeof options !== 'object' || (options as unknown) === null) return undefined;
  if (options instanceof AbortSignal) throw invalidField('options', 'must be an object, as in { signal }');
  checkNames<ResultOptions>(options, { signal: abortSignal });
  return options.signal;
}

export async function listTasks(session: FleetSession, filter: object): Promise<TaskPage> {
  checkObject(filter, 'filter');
  return await readFiltered(session, 'tasks', sentFilter<TaskFilter>(filter));
}

export async function countTasks(
  session: FleetSession,
  filter: object,
  options: { readonly by?: string | undefined },
): Promise<TaskCount> {
  checkObject(filter, 'filter');
  checkNames(options, { by: true });
  const { total, unindexed, groups } = await listTasks(session, { ...filter, ...options, count: true });
  return { total: total ?? 0, ...given({ unindexed, groups }) };
}

export async function cancelTask(
  { caller, random, sends, wait, log }: FleetSession,
  id: string,
  options: CancelOptions,
): Promise<'cancelled' | 'cancelling'> {
  checkNames<CancelOptions>(options, { force: flag, cleanup: flag, onLastTries: callback });
  const {
    force,
    onLastTries = (count: number) =>
      log.warn(
        { task: id },
        `the cancellation gives a last try to ${counted(count, 'step')} in backoff; force prevents that`,
      ),
  } = options;
  const sent = sends.flushRequests();
  if (sent !== null) await wait(sent);
  const answer = await caller.call('cancel', {
    id,
    key: random.id(),
    force,
    cleanup: options.cleanup || undefined,
  });
  if (answer.lastTries !== undefined) onLastTries(answer.lastTries);
  return answer.status;
}

/** A caller without types may ask for the dry run of `deleteMany`. */
export async function deleteTask(
  { caller, random }: FleetSession,
  id: string,
  options: unknown,
): Promise<void> {
  if (isRecord(options) && options['dryRun'] === true)
    throw invalidField('dryRun', 'is not an option of delete; use deleteMany({ ids }, { dryRun: true })');
  const force = isRecord(options) && options['force'] === true ? true : undefined;
  await caller.call('delete', { id, key: random.id(), delete: true, force });
}

export async function retryTask(session: FleetSession, id: string, options: RetryOptions): Promise<void> {
  const ask = (how: RetryOptions): ReturnType<typeof askForRetry> =>
    askForRetry(session, { id, key: session.random.id() }, how);
  const isOwnHook = hookedTask.getStore() === id;
  // A leader of the previous release does not know `despiteHook`, so a hook gives it only after a refusal.
  const { warnings = [] } = await ask(options).catch((error: unknown) => {
    if (!isOwnHook || !(error instanceof ConclaveError) || error.code !== 'CONFLICT') throw error;
    return ask({ ...options, despiteHook: true });
  });
  const { onWarning = (warning: string) => session.log.warn({ task: id }, warning) } = options;
  for (const warning of warnings) onWarning(warning);
}

export async function planRetry(
  session: FleetSession,
  id: string,
  options: RetryOptions,
): Promise<RetryPlan> {
  const { plan } = await askForRetry(session, { id, dryRun: true }, options);
  return present(plan, 'plan of the retry of task ', id);
}

function askForRetry(
  { caller }: FleetSession,
  request: { readonly id: string; readonly key?: string; readonly dryRun?: true },
  options: RetryOptions,
): Promise<{ readonly plan?: RetryPlan; readonly warnings?: readonly string[] }> {
  if (isRecord(options) && 'dryRun' in options)
    throw invalidField('dryRun', 'is unknown: fleet.planRetry is the dry run of a retry');
  checkNames<RetryOptions>(options, {
    fresh: flag,
    from: true,
    only: true,
    skip: flag,
    call: true,
    askAgain: flag,
    despiteHook: flag,
    now: flag,
    finish: flag,
    onWarning: callback,
  });
  const { fresh, from, only, skip, call, askAgain, now } = options;
  return caller.call('retry', {
    ...request,
    despiteHook: options.despiteHook || undefined,
    fresh,
    from,
    only,
    skip,
    call,
    askAgain,
    now,
    finish: options.finish || undefined,
  });
}

export async function sendToTask(
  session: FleetSession,
  to: Pick<Outbound, 'id' | 'minVersion' | 'machineVersion'>,
  message: unknown,
  options: SendOptions,
  type?: TaskType | null,
): Promise<Receipt> {
  checkNames<SendOptions>(options, { idempotencyKey: true, ...reminderNames });
  return await sendMessage(
    session,
    {
      ...to,
      ...markedMessageFor(type, message),
      ...reminderFieldsOf(options),
      idempotencyKey: options.idempotencyKey,
    },
    type,
  );
}

export async function sendMessage(
  session: FleetSession,
  outbound: Outbound,
  type?: TaskType | null,
): Promise<Receipt> {
  const schema = type?.messages ?? null;
  try {
    if (schema === null) return await session.wait(session.sends.one(outbound));
    return await session.wait(session.sends.one(await checkedMessage(session, outbound, type, schema)));
  } catch (error) {
    throw atCall(error);
  }
}

/** Returns a copy, because the caller may change the message while the schema is awaited. Throws `INVALID`. */
export async function checkedMessage(
  session: FleetSession,
  outbound: Outbound,
  type: object | null | undefined,
  schema: StandardSchema,
): Promise<Outbound> {
  const message = asSent(outbound.message, 'message');
  await session.wait(checkSent(type, schema, message, 'message'));
  return { ...outbound, message };
}

export async function changeTasks(
  session: FleetSession,
  change: BulkChange,
  tasks: object,
  options: BulkCancelOptions & BulkRetryOptions,
): Promise<BulkResult> {
  return await inSteps(
    ({ operation, body }) => {
      const request = { ...body, key: session.random.id() };
      return body.dryRun === true
        ? readFiltered(session, operation, request)
        : session.caller.call(operation, request);
    },
    change,
    sentFilter<TaskSelection>(tasks),
    options,
  );
}
