/** Bulk cancel, retry and delete. One call sends requests to the leader, one batch at a time, until no selected task remains. */
import type { TaskChoice } from '../../domain/tasks/filters.ts';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import type { BulkChange } from '../../domain/tasks/decide-bulk.ts';
import { given } from '../../domain/base/fields.ts';
import type { AnyBulkMessage, BulkMessage } from '../../wire/messages/tasks.ts';
import { plain } from '../../wire/encoding/plain.ts';
import type { BulkAnswer, RequestBody, Sendable } from '../../wire/operations.ts';
import type { TaskView } from '../../wire/views/views.ts';
import { addHookRisks, bulkHookWarnings, noHookRisks } from '../../domain/failure-hooks/hook-risks.ts';

/** Selects tasks in one of three ways: by `ids`, by a filter, or with `all`. */
export interface TaskSelection extends TaskChoice {
  /** Up to 1,000 task ids. Cannot be combined with a filter. */
  readonly ids?: readonly string[] | undefined;
  /** Status of the tasks. */
  readonly status?: TaskView['status'] | undefined;
  /** Selects every task that the operation applies to. Use it instead of a filter. */
  readonly all?: true | undefined;
}

export interface BulkOptions {
  /** Counts the tasks without changing them. Default false. */
  readonly dryRun?: boolean | undefined;
  /** The `before` returned by a dry run. Tasks that changed after that run are skipped. Default: now. */
  readonly before?: number | undefined;
  /** With `where`, skips tasks whose index is missing or outdated. By default, the call throws `CONFLICT` while such a task is open. */
  readonly skipUnindexed?: boolean | undefined;
  /**
   * Cancels without a cleanup or a further try. It also cancels actors and discards their state, but only if the selection has `ids`,
   * `type`, `name`, `tag`, `group` or `all`. Default false.
   */
  readonly force?: boolean | undefined;
}

export interface BulkCancelOptions extends BulkOptions {
  /**
   * While the fleet is held after a restore, cancelling a run that has begun needs either this or `force`. With this option, the run
   * cleans up. Default false.
   */
  readonly cleanup?: boolean | undefined;
}

export interface BulkRetryOptions extends Omit<BulkOptions, 'force'> {
  /** Also retries tasks whose `onFailure` hook is open or has begun a step, and so may have undone their work. Default false. */
  readonly despiteHook?: boolean | undefined;
  /** Also retries tasks whose approval vote expired without a rejection, and opens a new vote for each. Default false. */
  readonly askAgain?: boolean | undefined;
  /** Ends the backoff of the matching tasks, and of the tasks that they wait for. No failed task is retried. Default false. */
  readonly now?: boolean | undefined;
}

export interface BulkResult {
  /** Number of tasks changed or, in a dry run, that would be changed. */
  readonly count: number;
  /** The ledger sequence at which the tasks were selected. Pass a dry run's value as `before` to the real call. */
  readonly before: number;
  /**
   * Number of matching tasks that were skipped, including those that the other `skipped` fields count. A retry skips children whose parent
   * no longer waits for them. A deletion skips tasks that have an open successor.
   */
  readonly skipped?: number;
  /** Only with `where`: number of tasks that match the rest of the filter, but were skipped because their index is missing or outdated. */
  readonly unindexed?: number;
  /** Number of actors that were skipped because `force` was not set. Absent if there are none. */
  readonly skippedActors?: number;
  /**
   * Number of instances that a cancellation skipped because they need `force`. They have started a promise, and have no `cancelEvent`.
   * Absent if there are none.
   */
  readonly skippedInstances?: number;
  /**
   * Number of failure hooks and their descendants that a retry skipped, because the hook's own task has been retried. Absent if there are
   * none.
   */
  readonly skippedHooks?: number;
  /** Number of tasks that a retry leaves out because they need `despiteHook`. Absent if there are none. */
  readonly skippedAfterHook?: number;
  /** Only from a retry: how many matching tasks need `askAgain`, because their vote or that of a descendant expired. Absent if there are none. */
  readonly expiredVotes?: number;
  /** Only from a retry: what failure hooks may have undone, and which were left out. Absent if there are none. */
  readonly warnings?: readonly string[];
  /** Only from a dry run: how many of the tasks are actors whose state would be discarded. Absent if there are none. */
  readonly actors?: number;
  /** Only from a dry run: how many of the tasks would lose calls or messages that they have not read. Absent if there are none. */
  readonly withUnread?: number;
  /** Only from a cancellation: how many steps in backoff get one last try. `force` prevents those tries. Absent if there are none. */
  readonly lastTries?: number;
  /**
   * Only from a dry run: the counts by type, for up to 100 types. Types with actors or unread messages come first, and then the largest.
   */
  readonly types?: readonly {
    readonly type: string;
    readonly count: number;
    readonly actors: number;
    readonly withUnread?: number;
  }[];
}

/** The operation and the request for one batch. */
export type BulkStep =
  | { readonly operation: 'cancelMany' | 'retryMany'; readonly body: Sendable<BulkMessage> }
  | { readonly operation: 'deleteMany'; readonly body: RequestBody<'deleteMany'> };

/** `ask` performs one batch, retrying with the same key. If it throws, so does this function; calling again continues the work. */
export async function inSteps(
  ask: (step: BulkStep) => Promise<BulkAnswer>,
  change: BulkChange,
  selection: TaskSelection,
  options: BulkCancelOptions & BulkRetryOptions,
): Promise<BulkResult> {
  // Copy the arguments: the caller may mutate them between batches.
  const request: Sendable<AnyBulkMessage> = { ...selection, ...options };
  const body = plain(request) as typeof request;
  // With an `id`, the leader would take the request for the change of a single task.
  if ('id' in body && body.id !== undefined)
    throw invalidField('id', 'is unknown; to select tasks by id, use ids');
  // With this field, it would take a cancellation for a deletion.
  if ('delete' in body && body.delete !== undefined) throw invalidField('delete', 'is unknown');
  let { before } = options;
  let [count, lastTries] = [0, 0];
  let risks = noHookRisks;
  for (;;) {
    const batch = before === undefined ? body : { ...body, before };
    const step: BulkStep =
      change === 'delete'
        ? { operation: 'deleteMany', body: { ...batch, delete: true } }
        : { operation: `${change}Many`, body: batch };
    const answer = await ask(step).catch((error: unknown) => {
      if (count === 0 || !(error instanceof ConclaveError)) throw error;
      throw new ConclaveError(
        error.code,
        `${count} tasks were changed, then a step failed: ${error.message}`,
        { cause: error },
      );
    });
    count += answer.count;
    lastTries += answer.lastTries ?? 0;
    before = answer.before;
    risks = addHookRisks(risks, answer.hookRisks);
    if (!answer.isDone) continue;
    const {
      skipped,
      skippedActors,
      skippedInstances,
      skippedHooks,
      expiredVotes,
      actors,
      withUnread,
      types,
    } = answer;
    const warnings = bulkHookWarnings(risks, skippedHooks, answer.skippedAfterHook);
    return {
      count,
      before,
      ...given({
        skipped,
        skippedActors,
        skippedInstances,
        skippedHooks,
        expiredVotes,
        actors,
        withUnread,
        types,
      }),
      ...given({ skippedAfterHook: answer.skippedAfterHook, unindexed: answer.unindexed }),
      ...(lastTries > 0 && { lastTries }),
      ...(warnings.length > 0 && { warnings }),
    };
  }
}
