/** The id of a user's statechart in the route. Its prefix keeps a task type apart from Conclave's own chart of that name. */
import type { Task } from '../../api/shapes.ts';
import { hrefOf } from '../../state/route.ts';

const PREFIX = 'type:';

export function routeIdOf(type: string): string {
  return PREFIX + type;
}

/** The chart of an instance, beside its history. `event`: the number of the entry to select. */
export function instanceHref({ task_id: of, task_type: type }: Task, event?: number): string {
  return hrefOf({ view: 'machines', id: routeIdOf(type), filter: { of, event: String(event ?? '') } });
}

/** Null for one of Conclave's own charts. */
export function typeIn(id: string | null): string | null {
  return id?.startsWith(PREFIX) === true ? id.slice(PREFIX.length) : null;
}
