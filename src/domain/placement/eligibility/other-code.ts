/** Keeps a task from the code that did not know its stored state, for as long as an agent with other code is present. */
import { codeIn } from '../../versions/versions.ts';
import { type PresentAbility, presentAbilities } from './ability.ts';
import { type Requirement, requirementOf } from './requirement.ts';
import type { DecisionContext } from '../../base/decision.ts';
import type { TaskError } from '../../base/events.ts';
import { currentAttempt, type Task } from '../../base/state.ts';
import { isUnknownState } from '../../versions/task-versions.ts';
import { canTake } from './rules.ts';

/** The codes, as `codeIn` gives them, of the agents that have declined the task. Empty if no other code could take it. */
export function codesToAvoid(requirement: Requirement, abilities: readonly PresentAbility[]): string[] {
  const { type, decliners } = requirement;
  if (decliners === undefined) return [];
  const declined = abilities.filter(({ incarnations }) => decliners.some((each) => incarnations.has(each)));
  const codes = declined.map(({ versions }) => codeIn(versions, type));
  const hasOther = abilities.some(
    (each) => !codes.includes(codeIn(each.versions, type)) && canTake(each, requirement),
  );
  return hasOther ? codes : [];
}

/** If the attempt did not know the stored state and an agent with other code is present, ends it without using a retry and returns true. */
export function leaveToOtherCode(context: DecisionContext, task: Task, error: TaskError): boolean {
  const latest = currentAttempt(task);
  if (!isUnknownState(error) || latest === undefined || task.durable === undefined) return false;
  const { versions } = task;
  const requirement = requirementOf({
    ...task,
    attempts: [...task.attempts.slice(0, -1), { ...latest, error }],
    ...(versions !== undefined && { versions: { ...versions, ran: versions.ranBefore } }),
  });
  if (codesToAvoid(requirement, presentAbilities(context.state, context)).length === 0) return false;
  const { stack: _, ...short } = error;
  context.emit({
    type: 'task.attemptFailed',
    id: task.spec.id,
    attempt: task.attempt,
    end: 'failed',
    error: short,
    retryAt: context.at,
    lingers: false,
    isDeferred: true,
  });
  return true;
}
