/**
 * Transition tables, which `apply` uses to change the status of members, tasks and proposals. The charts in `actors/` are the
 * definition; `actors/table.ts` compiles them at startup.
 *
 * I3  A status changes only along an edge of its chart.
 */
import { InvariantBroken } from '../../lib/assert.ts';

export interface Edge {
  /** Name of the guard, or null for an unconditional edge. */
  readonly guard: string | null;
  readonly target: string;
}

/** state → event type → edges, the first whose guard holds wins. */
export type TransitionTable = Readonly<Record<string, Readonly<Record<string, readonly Edge[]>>>>;

/** Guards see only the event, so that a replay takes the same edge. */
export type EventGuards = Readonly<Record<string, (event: never) => boolean>>;

export interface Chart {
  readonly initial: string;
  readonly table: TransitionTable;
}

/** The charts that `apply` needs. */
export interface Charts {
  readonly member: Chart;
  readonly task: Chart;
  readonly proposal: Chart;
}

/** The status after the event. Throws when the chart has no such edge. */
export function follow(
  chart: Chart,
  guards: EventGuards,
  from: { readonly what: string; readonly id?: string; readonly status: string },
  event: { readonly type: string },
): string {
  const edges = chart.table[from.status]?.[event.type];
  for (const edge of edges ?? [])
    if (edge.guard === null || holds(guards, edge.guard, event)) return edge.target;
  const lacking = edges === undefined ? 'edge for' : 'guard that holds of';
  throw new InvariantBroken(`${from.what}${from.id ?? ''}: no ${lacking} ${event.type} from ${from.status}`);
}

function holds(guards: EventGuards, name: string, event: { readonly type: string }): boolean {
  const guard = guards[name] as ((event: { readonly type: string }) => boolean) | undefined;
  if (guard === undefined) throw new InvariantBroken(`guard ${name} is unknown`);
  return guard(event);
}
