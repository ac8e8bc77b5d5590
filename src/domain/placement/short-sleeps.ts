/** Whether an attempt may keep its slot through short sleeps. `src/sdk/steps/journal/short-sleeps.ts` has the agent's rules. */
import { freeFor } from '../base/slots.ts';
import type { Attempt, FleetState, Task } from '../base/state.ts';
import { certainKindOf } from '../base/task-kind.ts';
import { limitsOf } from '../limits/limits.ts';
import { pauseOfTask } from '../pauses/pauses.ts';

/** It may unless its suspension matters: that starts a time limit and the count of failures again, and gives other work its turn. */
export function keepsSlotInShortSleeps(state: FleetState, task: Task, { agent }: Attempt): boolean {
  const { spec, attempts } = task;
  if (certainKindOf(task) !== 'workflow' || spec.runTimeoutMs !== null) return false;
  if (attempts.length > 1 && attempts.at(-2)?.end !== 'suspended') return false;
  if (limitsOf(state, spec).length > 0 || pauseOfTask(state, spec) !== undefined) return false;
  const member = state.members.get(agent);
  return state.counts.tasks.pending === 0 || (member !== undefined && freeFor(member, spec.type) > 0);
}
