/** Fallbacks for a leader of an earlier release, which rejects every field that it does not know before it stores anything. */
import { ConclaveError, problemOf } from '../domain/base/errors.ts';
import { given, isRecord } from '../domain/base/fields.ts';
import { isStoredOption, storedOptionsIn } from '../domain/tasks/stored-options.ts';
import { parseTime } from '../domain/tasks/run-at.ts';
import { needsUpgrade, unknownFieldsIn } from './older-versions.ts';

/**
 * If `error` is such a rejection, returns the request without its advisory options and with `runAt` as a delay from `now`, the
 * client's wall time. Returns null for any other error. Throws `CONFLICT` if the request needs a newer leader.
 */
export function submitForOlderLeader(request: object, error: unknown, now: number): object | null {
  if (!(error instanceof ConclaveError) || error.code !== 'INVALID') return null;
  const rejectsOption = unknownFieldsIn(error).some((field) => {
    const name = field.replace(/^tasks\.\d+\./, '');
    return name === 'runAt' || field === 'toEach' || isStoredOption(name);
  });
  if (!rejectsOption) return null;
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

/** Whether the error is the reply of a leader before 0.5.0 to a request of a wait session. */
export function lacksWaitSessions({ code, fields }: ConclaveError): boolean {
  return code === 'INVALID' && fields.some(({ field }) => field === 'session');
}

/** Adds the count of suspended tasks, which a 0.2.0 leader omits, to a validated reply. */
export function addSuspendedCount(operation: string, reply: unknown): void {
  if (operation !== 'status' && operation !== 'tasks') return;
  const holder = operation === 'status' ? (reply as { readonly tasks: unknown }).tasks : reply;
  (holder as { readonly byStatus: { suspended?: number } }).byStatus.suspended ??= 0;
}

/** Whether the error is that of a leader before release 0.6.0, for a list in which a message has an idempotency key. */
export function refusesKeysInLists(error: unknown): boolean {
  return unknownFieldsIn(error).some((field) => field.endsWith('.idempotencyKey'));
}

/** A leader of release 0.4.0 rejects the scan of `acceptLoss`, and only compares the stream's range. Rethrows any other error. */
export function acceptLossForOlderLeader(error: unknown, dryRun: boolean): { readonly lostValues: true } {
  if (problemOf(error).code !== 'INVALID') throw error;
  if (!dryRun) return { lostValues: true };
  throw new ConclaveError('CONFLICT', 'a dry run needs a leader of release 0.5.0; nothing was given up');
}
