/** Bulk cancel and retry. One call sends requests to the leader, one batch at a time, until no selected task remains. */
import type { TaskChoice } from '../../domain/tasks/filters.ts';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import type { BulkMessage } from '../../wire/messages/tasks.ts';
import { plain } from '../../wire/encoding/plain.ts';
import type { BulkAnswer, Sendable } from '../../wire/operations.ts';
import type { TaskView } from '../../wire/views/views.ts';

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
}

export interface BulkResult {
  /** Number of tasks changed or, in a dry run, that would be changed. */
  readonly count: number;
  /** The ledger sequence at which the tasks were selected. Pass a dry run's value as `before` to the real call. */
  readonly before: number;
  /** Number of matching failed tasks that a retry left out, such as children whose parent has gone on. Absent if there are none. */
  readonly skipped?: number;
}

/** `ask` performs one batch, retrying with the same key. If it throws, so does this function; calling again continues the work. */
export async function inSteps(
  ask: (body: Sendable<BulkMessage>) => Promise<BulkAnswer>,
  selection: TaskSelection,
  options: BulkOptions,
): Promise<BulkResult> {
  // Copy the arguments: the caller may mutate them between batches.
  const request: Sendable<BulkMessage> = { ...selection, ...options };
  const body = plain(request) as typeof request;
  // With an `id`, the leader would take the request for the change of a single task.
  if ('id' in body && body.id !== undefined)
    throw invalidField('id', 'is unknown; to select tasks by id, use ids');
  let { before } = options;
  let count = 0;
  for (;;) {
    const answer = await ask(before === undefined ? body : { ...body, before }).catch((error: unknown) => {
      if (count === 0 || !(error instanceof ConclaveError)) throw error;
      throw new ConclaveError(
        error.code,
        `${count} tasks were changed, then a step failed: ${error.message}`,
        { cause: error },
      );
    });
    count += answer.count;
    before = answer.before;
    if (answer.isDone) return { count, before, ...given({ skipped: answer.skipped }) };
  }
}
