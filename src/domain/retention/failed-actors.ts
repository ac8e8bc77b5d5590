/** The invariant of failed actors, and how they are reported. `src/domain/base/ended-tasks.ts` keeps their list. */
import { present } from '../../lib/assert.ts';
import { isFailedActor } from '../base/ended-tasks.ts';
import type { Feature } from '../base/feature.ts';
import type { FleetState } from '../base/state.ts';
import { commandText, type WorkFinding } from '../base/work-problems.ts';

export const failedActorsFeature: Feature<'failedActors'> = {
  apply: {},
  checkState: ({ failedActors, tasks }, check) => {
    for (const id of failedActors) {
      const task = tasks.peek(id);
      check(task !== undefined && isFailedActor(task), `task ${id} is wrongly listed as a failed actor`);
    }
  },
};

/** Names the actor that has failed first. Every agent sees the text in heartbeats, so it has the id and not the name. */
export function failedActorsProblem(fleet: string, { failedActors, tasks }: FleetState): WorkFinding | null {
  const [id] = failedActors;
  if (id === undefined) return null;
  const { type } = present(tasks.peek(id), 'task ', id).spec;
  const count = failedActors.size;
  return {
    subject: type,
    count,
    text:
      count === 1
        ? `an actor of type \`${type}\` has failed, and runs no calls`
        : `${count} actors have failed, and run no calls; the first is of type \`${type}\``,
    remedy: `${commandText(fleet, `retry ${id}`)} continues it with its state; cancelling or deleting it discards that state`,
  };
}
