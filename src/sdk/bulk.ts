/** Many tasks cancelled or retried by one call, SPEC T28: it asks the leader for step after step until nothing is left. */
import { ConclaveError } from '../domain/model/errors.ts';
import { plain } from '../wire/plain.ts';
import type { BulkAnswer } from '../wire/verbs.ts';
import type { TaskView } from '../wire/views.ts';
import type { TaskChoice } from './task.ts';

/**
 * Which tasks are changed: the `ids` of up to 1,000, or all that fit a filter, or with `all` every task that can be changed
 * so.
 */
export interface TaskSelection extends TaskChoice {
  /** These, up to 1,000. No filter goes with them. */
  readonly ids?: readonly string[] | undefined;
  /** Status of the tasks. */
  readonly status?: TaskView['status'] | undefined;
  /** Code of the error with which they failed, such as `TIMEOUT`. */
  readonly code?: string | undefined;
  /** Every task that can be changed, instead of a filter. */
  readonly all?: true | undefined;
}

export interface BulkOptions {
  /** Changes nothing, and only counts the tasks. Default false. */
  readonly dryRun?: boolean | undefined;
  /** The `before` of a dry run. Tasks that have changed since then are left alone. Default: now. */
  readonly before?: number | undefined;
}

export interface BulkResult {
  /** How many tasks were changed, or would be. */
  readonly count: number;
  /** The ledger's sequence at that moment. Give it as `before` to the real call. */
  readonly before: number;
}

/** `ask`: one step, asked with the same key until it is answered. What it throws ends the call; done again, it goes on. */
export async function inSteps(
  ask: (body: object) => Promise<object>,
  selection: TaskSelection,
  options: BulkOptions,
): Promise<BulkResult> {
  // The caller may change its objects between two steps.
  const body = plain({ ...selection, ...options }) as object;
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
    if (!isBulk(answer))
      throw new ConclaveError('INTERNAL', 'the leader answered as if one task had been meant');
    count += answer.count;
    before = answer.before;
    if (answer.isDone) return { count, before };
  }
}

function isBulk(answer: object): answer is BulkAnswer {
  return 'isDone' in answer;
}
