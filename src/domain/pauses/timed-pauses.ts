/** Pauses that a handler requests with `RetryLater`. They end by themselves, and never shorten or end another pause. */
import type { DecisionContext } from '../base/decision.ts';
import type { TaskSpec } from '../base/events.ts';
import { isFullOf } from './pauses-model.ts';
import { EVERYTHING, isKindScope, scopesOf } from '../limits/scopes.ts';

/** The pauses that a task's handler may request: those of its type, its capabilities and its group. */
export function ownPauseNames(spec: TaskSpec): string[] {
  return scopesOf(spec).filter((scope) => scope !== EVERYTHING && !isKindScope(scope));
}

/** Starts or extends a timed pause. Does nothing if the work is paused for longer, or the fleet has `PAUSES_MAX` other timed pauses. */
export function pauseUntil(context: DecisionContext, name: string, until: number, reason: string): void {
  const { pauses } = context.state;
  const current = pauses.get(name);
  if (current === undefined && isFullOf(pauses, 'timed')) return;
  const heldUntil = current === undefined ? context.at : (current.until ?? Infinity);
  if (until > heldUntil) context.emit({ type: 'work.paused', id: name, reason, until });
}

/** Ends the pause if it is a timed one whose time has come. */
export function endPauseIfDue(context: DecisionContext, name: string): void {
  if ((context.state.pauses.get(name)?.until ?? Infinity) <= context.at)
    context.emit({ type: 'work.resumed', id: name });
}
