/** Which events `conclave events` shows: the same choice as on the event stream of HTTP servers (docs/reference/events.md). */
import { fitsKind, type EventPattern } from '../../wire/event-kinds.ts';

export interface EventFilter {
  /** Patterns of NATS: `task.completed`, `task.*`, `task.>`. Any of them will do. */
  readonly kinds: readonly EventPattern[];
  /** Task types. Task events of other types are left out; all other events are shown. */
  readonly types: readonly string[];
  /** What is about one of these agents or voters. */
  readonly agents: readonly string[];
}

type Item = Readonly<Record<string, unknown>>;

export function isWanted(kind: string, item: Item, { kinds, types, agents }: EventFilter): boolean {
  if (!kinds.some((pattern) => fitsKind(pattern, kind))) return false;
  if (types.length > 0 && kind.startsWith('task.') && !types.includes(String(item['type']))) return false;
  return agents.length === 0 || agents.includes(String(item[fieldOfAgent(kind)]));
}

/** The one to subscribe to. */
export function subjectOf({ kinds: [first = '>', second] }: EventFilter): EventPattern {
  return second === undefined ? first : '>';
}

/** Where an item says whom it is about. */
function fieldOfAgent(kind: string): string {
  const [group] = kind.split('.');
  if (kind === 'proposal.opened') return 'proposer';
  if (group === 'agent') return 'id';
  if (group === 'ballot') return 'voter';
  return group === 'leader' ? 'leader' : 'agent';
}
