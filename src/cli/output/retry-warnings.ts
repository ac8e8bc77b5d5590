/** Warnings that name what the console asks about before a retry. The command does not ask, since a script may have a terminal too. */
import { ConclaveError } from '../../domain/base/errors.ts';
import {
  ranSinceFailure,
  repeatedSteps,
  type RetriedRun,
} from '../../domain/workflows/retry-consequences.ts';
import type { Fleet, RetryOptions } from '../../index.ts';

const NEW_KEYS = 'steps that run again get new idempotency keys, so even a failed one can repeat its effect';

/** Call it before the retry, which forgets the steps. With `isDryRun` it leaves out the repeated ones, which the answer lists. */
export async function retryWarnings(
  fleet: Fleet,
  id: string,
  { fresh, from, only, skip, askAgain }: RetryOptions,
  isDryRun: boolean,
): Promise<string[]> {
  // `only` repeats no completed step, and the leader warns of what has run since.
  if (only !== undefined) return [];
  const run = await readRun(fleet, id).catch(unlessLeaderless);
  if (run === null) return [];
  const mayRepeat = !isDryRun && (fresh ?? from ?? skip) !== undefined;
  const [plan, since] = await Promise.all([
    mayRepeat ? fleet.planRetry(id, { fresh, from, skip, askAgain }).catch(unlessLeaderless) : null,
    ranSinceFailure(run, (parent) => readRun(fleet, parent)).catch(unlessLeaderless),
  ]);
  const repeats = plan === null ? '' : repeatedSteps(run, plan);
  const plansNewKeys = isDryRun && (fresh === true || from !== undefined);
  return [
    ...(plansNewKeys ? [NEW_KEYS] : []),
    ...(since === null || since === '' ? [] : [`since the failure, ${since}; a retry does not undo that`]),
    ...(repeats === '' ? [] : [`these steps can run again: ${repeats}`]),
  ];
}

async function readRun(fleet: Fleet, id: string): Promise<RetriedRun> {
  const task = await fleet.task(id, { previews: true });
  const saved = task.waiting === undefined ? [] : (await fleet.workflow(id, { preview: 0 })).saved;
  return { ...task, saved, title: task.name ?? `${task.type} ${task.id}` };
}

/** A missing permission must not prevent the retry. Without a leader, it would only wait for as long again. */
function unlessLeaderless(error: unknown): null {
  if (error instanceof ConclaveError && error.code !== 'NO_LEADER') return null;
  throw error;
}
