/** Gives a task the defaults that its agent has evaluated. The attempt has run nothing, and uses no retry. */
import type { DecisionContext, Refusal } from '../base/decision.ts';
import type { Task } from '../base/state.ts';
import { endCleanup } from '../tasks/cleanup.ts';
import { notBeforeOf } from '../tasks/create-task.ts';
import { fail, interrupt } from '../tasks/decide-attempts.ts';
import type { TaskOptionValues } from '../tasks/options.ts';
import { addedDefaults, changesFor, identityIn } from '../tasks/type-defaults.ts';
import { nameRecordOf } from '../workflows/names.ts';

/** The defaults, with `runAt` as a ledger time, or why they are not valid. */
export type ReportedDefaults = TaskOptionValues | Refusal;

/** Ends the current attempt in every case. */
export function decideDefaults(context: DecisionContext, task: Task, defaults: ReportedDefaults): void {
  const { spec, attempt, durable, ownOptions } = task;
  if (durable?.cleanup !== undefined)
    return endCleanup(context, task, durable.cleanup, { end: 'failed', lingers: false });
  if (ownOptions === undefined)
    return interrupt(context, task, 'its agent sent defaults that it does not need');
  if ('problem' in defaults) return failInvalid(context, task, `are not valid: ${defaults.problem.message}`);
  const added = addedDefaults(defaults, ownOptions, spec.options);
  const identity = identityIn(added);
  if (identity !== undefined)
    return failInvalid(
      context,
      task,
      `give ${identity}, which cannot be added to a task that exists; submit the task with ${identity}`,
    );
  const changes = changesFor(added, spec.options);
  const timing = {
    delayMs: added.delayMs ?? null,
    ...(typeof added.runAt === 'number' && { runAt: added.runAt }),
  };
  const { maxDelayMs = Infinity } = changes.options ?? spec.options ?? {};
  const latest = (nameRecordOf(context.state, spec)?.burstAt ?? task.submittedAt) + maxDelayMs;
  const notBefore = Math.min(notBeforeOf(timing, task.submittedAt) ?? 0, latest);
  context.emit({ type: 'task.attemptReturned', id: spec.id, attempt });
  context.emit({
    type: 'task.defaulted',
    id: spec.id,
    changes,
    notBefore: notBefore > context.at ? notBefore : null,
  });
}

function failInvalid(context: DecisionContext, task: Task, what: string): void {
  const error = { message: `the defaults of ${task.spec.type} ${what}`, code: 'INVALID' };
  fail(context, task, { end: 'failed', isFinal: true, error });
}
