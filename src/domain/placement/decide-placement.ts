/** What a leader does with the room that there is: SPEC T3 and T9. */
import type { DecisionContext } from '../model/decision.ts';
import { interrupt } from '../tasks/decide-tasks.ts';
import type { Placement } from './placement.ts';

/** `room`: how many events the open entry can still take. The placement observes what the context emits. */
export function decidePlacement(context: DecisionContext, placement: Placement, room: () => number): void {
  const placeAll = (): void => {
    placement.place(room(), ({ id, agent, attempt }) => {
      context.emit({ type: 'task.assigned', id, agent, attempt });
    });
  };
  takeBackMisplaced(context, placement);
  placeAll();
  // An agent was left empty: that one had better wait there.
  if (takeBackMisplaced(context, placement)) placeAll();
}

function takeBackMisplaced(context: DecisionContext, placement: Placement): boolean {
  const task = placement.misplaced();
  if (task !== null) interrupt(context, task, 'the task must run alone, and its agent did not become idle');
  return task !== null;
}
