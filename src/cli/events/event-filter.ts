/** The filters of `conclave events`, which match those of the HTTP event stream (docs/reference/events.md). */
import { fitsKind, type EventPattern } from '../../wire/views/event-kinds.ts';

export interface EventFilter {
  /** NATS patterns such as `task.completed`, `task.*` or `task.>`. An event must match one of them. */
  readonly kinds: readonly EventPattern[];
  /** Task types. Task events of other types are left out; all other events are shown. */
  readonly types: readonly string[];
  /** Only events about one of these agents or voters. */
  readonly agents: readonly string[];
}

type Item = Readonly<Record<string, unknown>>;

export function isWanted(kind: string, item: Item, { kinds, types, agents }: EventFilter): boolean {
  if (!kinds.some((pattern) => fitsKind(pattern, kind))) return false;
  if (types.length > 0 && kind.startsWith('task.') && !types.includes(String(item['type']))) return false;
  return agents.length === 0 || agents.includes(String(item[fieldOfAgent(kind)]));
}

/** The pattern to subscribe to: the only one, or `>` if there are several. */
export function subjectOf({ kinds: [first = '>', second] }: EventFilter): EventPattern {
  return second === undefined ? first : '>';
}

/** The field of an event's item that names its agent or voter. */
function fieldOfAgent(kind: string): string {
  const [group] = kind.split('.');
  if (kind === 'proposal.opened') return 'proposer';
  if (group === 'agent') return 'id';
  if (group === 'ballot') return 'voter';
  return group === 'leader' ? 'leader' : 'agent';
}
