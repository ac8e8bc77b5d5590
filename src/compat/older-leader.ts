/** Works with a leader of release 0.2.0, which rejects every field that it does not know before it stores anything. */
import { ConclaveError } from '../domain/base/errors.ts';
import { given, isRecord } from '../domain/base/fields.ts';
import { CALL_WITH_CALLER } from '../domain/base/actor-tasks.ts';
import { isStoredOption, storedOptionsIn } from '../domain/tasks/stored-options.ts';
import { parseTime } from '../domain/tasks/run-at.ts';
import { rejectsField } from './older-versions.ts';

/**
 * If `error` is such a rejection, returns the request without its advisory options and with `runAt` as a delay from `now`, the
 * client's wall time. Returns null for any other error. Throws `CONFLICT` if the request needs a newer leader.
 */
export function submitForOlderLeader(request: object, error: unknown, now: number): object | null {
  if (!(error instanceof ConclaveError) || error.code !== 'INVALID') return null;
  const unknown = error.fields.flatMap(({ field, message }) => {
    const name = field.replace(/^tasks\.\d+\./, '');
    const isNew = name === 'runAt' || field === 'toEach' || isStoredOption(name);
    return isNew && message.startsWith('is unknown') ? [name] : [];
  });
  if (unknown.length === 0) return null;
  const { tasks, toEach } = request as { readonly tasks?: readonly unknown[]; readonly toEach?: true };
  if (toEach === true) throw needsUpgrade('submitting to each agent', error);
  if (tasks === undefined) return olderTask(request, now, error);
  return { ...request, tasks: tasks.map((task) => (isRecord(task) ? olderTask(task, now, error) : task)) };
}

function olderTask(task: object, now: number, cause: unknown): object {
  const [needed] = Object.keys(storedOptionsIn(task, ({ isAdvisory }) => isAdvisory !== true) ?? {});
  if (needed !== undefined) throw needsUpgrade(`the task option ${needed}`, cause);
  const { runAt, ...rest } = given(task) as { readonly runAt?: Date | number | string };
  const older = Object.fromEntries(Object.entries(rest).filter(([name]) => !isStoredOption(name)));
  if (runAt === undefined) return older;
  const time = parseTime(runAt);
  if (!time.ok || 'delayMs' in older) throw needsUpgrade('this runAt', cause);
  return { ...older, delayMs: time.value - now };
}

/** A leader before 0.4.0 rejects `from` as an unknown field, one before 0.5.0 `only` and `dryRun`, and one before 0.6.0 `call`. Returns any other error unchanged. */
export function explainOlderRetry(error: unknown): unknown {
  if (rejects(error, 'call')) return needsUpgrade('dropping a call', error);
  if (rejects(error, 'only')) return needsUpgrade('a retry of only one step', error);
  if (rejects(error, 'dryRun')) return needsUpgrade('the dry run of a retry', error);
  return rejects(error, 'from') ? needsUpgrade('a retry from a step', error) : error;
}

/** Likewise for `delete` in `cancel`. */
export function explainOlderDelete(error: unknown): unknown {
  return rejects(error, 'delete') ? needsUpgrade('deleting a task', error) : error;
}

/** A leader before 0.5.0 rejects `delete` beside a filter, and cancels nothing. */
export function explainOlderBulkDelete(error: unknown): unknown {
  return rejects(error, 'delete') ? needsUpgrade('deleting tasks in bulk', error) : error;
}

/** Likewise for `isFollowed` in `send`, and `waitMs` and `events` in `workflow`. */
export function explainOlderPoll(error: unknown): unknown {
  if (rejects(error, 'events')) return needsUpgrade('listening to the events of an actor', error);
  return rejects(error, 'waitMs') || rejects(error, 'isFollowed')
    ? needsUpgrade('waiting for the snapshots of an instance', error)
    : error;
}

/** A leader before 0.5.0 rejects the fields of requests and reminders in `send`, and stores nothing. One before 0.6.0 rejects `everyMs`, `values` and `as`. */
export function explainOlderRequest(error: unknown): unknown {
  if (rejectsField(error, 'values')) return needsUpgrade("a type with values: 'exact'", error);
  if (rejectsField(error, 'as')) return needsUpgrade(CALL_WITH_CALLER, error);
  if (rejects(error, 'everyMs')) return needsUpgrade('a reminder that repeats', error);
  if (rejects(error, 'delayMs') || rejects(error, 'cancelReminder')) return needsUpgrade('a reminder', error);
  return rejects(error, 'ticket') ? needsUpgrade('a request with an answer', error) : error;
}

/** Whether the error is the reply of a leader before 0.5.0 to a request of a wait session. */
export function lacksWaitSessions({ code, fields }: ConclaveError): boolean {
  return code === 'INVALID' && fields.some(({ field }) => field === 'session');
}

/** A leader before 0.5.0 takes `type` and `storage` for a list of tasks with an unknown field. */
export function explainOlderSummary(error: unknown): unknown {
  if (rejects(error, 'summary')) return needsUpgrade('the summary of a type', error);
  return rejects(error, 'storage') ? needsUpgrade('the summary of the storage', error) : error;
}

/** A leader before 0.7.0 rejects `retire` in `drain`, and drains nothing. */
export function explainOlderRetire(error: unknown): unknown {
  return rejects(error, 'retire') ? needsUpgrade('retiring an agent', error) : error;
}

/** A leader before 0.7.0 rejects `archived` in a list of tasks. */
export function explainOlderList(error: unknown): unknown {
  return rejects(error, 'archived') ? needsUpgrade('listing the archive', error) : error;
}

/** Likewise for `source` in `remove`. */
export function explainOlderSources(error: unknown): unknown {
  return rejects(error, 'source') ? needsUpgrade('a source', error) : error;
}

function rejects(error: unknown, name: string): boolean {
  const fields = error instanceof ConclaveError ? error.fields : [];
  return fields.some(({ field, message }) => field === name && message.startsWith('is unknown'));
}

function needsUpgrade(feature: string, cause: unknown): ConclaveError {
  const message = `${feature} is not supported by the leader, which runs an older release: upgrade the electable agents`;
  return new ConclaveError('CONFLICT', message, { cause });
}

/** Adds the count of suspended tasks, which a 0.2.0 leader omits, to a validated reply. */
export function addSuspendedCount(operation: string, reply: unknown): void {
  if (operation !== 'status' && operation !== 'tasks') return;
  const holder = operation === 'status' ? (reply as { readonly tasks: unknown }).tasks : reply;
  (holder as { readonly byStatus: { suspended?: number } }).byStatus.suspended ??= 0;
}

/** Whether the error is that of a leader before release 0.6.0, for a list in which a message has an idempotency key. */
export function refusesKeysInLists(error: unknown): boolean {
  return (
    error instanceof ConclaveError &&
    error.fields.some(
      ({ field, message }) => field.endsWith('.idempotencyKey') && message.startsWith('is unknown'),
    )
  );
}
