/** Filtering and ordering of the agent list. */
import { usedSlots } from '../../../domain/base/state.ts';
import type { AgentsQuery } from '../../../wire/messages/members.ts';
import { scoreNow } from '../overview/rows.ts';
import type { Seen } from './views.ts';
import type { AgentView } from '../../../wire/views/views.ts';
import type { AgentsPage } from '../../../wire/views/list-pages.ts';
import { itself, shownPage, sliceOf, type Cut } from '../paging/cursor.ts';
import { totalSlots } from '../../../domain/base/slots.ts';

/** An agent that is dead or has left never counts as full. */
function isAsked(seen: Seen, query: AgentsQuery): boolean {
  const { member, state } = seen;
  const { capability, text, full } = query;
  if (query.state !== undefined && state !== query.state) return false;
  if (capability !== undefined && !member.profile.capabilities.includes(capability)) return false;
  const isFull = state !== 'dead' && state !== 'left' && usedSlots(member) >= totalSlots(member.profile);
  if (full !== undefined && full !== isFull) return false;
  return text === undefined || wordsOf(seen).some((word) => word.includes(text.toLowerCase()));
}

/** The text that a search matches: id, capabilities, and labels written as `zone:lon`. */
function wordsOf({ member }: Seen): string[] {
  const { capabilities, labels } = member.profile;
  const pairs = Object.entries(labels).map(([name, value]) => `${name}:${value}`);
  return [member.id, ...capabilities, ...pairs].map((word) => word.toLowerCase());
}

const ranks: Readonly<Record<Seen['state'], number>> = {
  suspect: 0,
  dead: 1,
  draining: 3,
  alive: 4,
  left: 5,
};
/** Failing agents are alive, but come before the leader. */
const FAILING_RANK = 1.5;
const LEADER_RANK = 2;

/**
 * The list's comparator. Ranks are recomputed for each page, so an agent whose rank changes between two pages may appear on both
 * or on neither.
 */
function orderOf(
  { first }: AgentsQuery,
  {
    leader,
    failing,
    see,
  }: Pick<Listing, 'leader' | 'failing'> & { readonly see: (id: string) => Seen | undefined },
): (a: string, b: string) => number {
  const rankOf = (id: string): number => {
    const seen = see(id);
    if (first === undefined || seen === undefined) return 0;
    if (first === 'best') return -(scoreNow(seen) ?? -Infinity);
    if (seen.state === 'alive' && failing.has(id)) return FAILING_RANK;
    return id === leader && seen.state === 'alive' ? LEADER_RANK : ranks[seen.state];
  };
  return (a, b) => {
    const [rankA, rankB] = [rankOf(a), rankOf(b)];
    if (rankA !== rankB) return rankA - rankB;
    return a < b ? -1 : a > b ? 1 : 0;
  };
}

interface Listing {
  readonly leader: string | null;
  /** The agents from which placement keeps the tasks of some type. */
  readonly failing: ReadonlySet<string>;
  readonly cut: Cut;
  readonly view: (id: string) => AgentView | null;
}

export function agentsPage(
  members: readonly Seen[],
  query: AgentsQuery,
  { leader, failing, cut, view }: Listing,
): AgentsPage {
  const { skip, take, after } = sliceOf(query, (key) => key);
  const everybody = new Map(members.map((seen) => [String(seen.member.id), seen]));
  const order = orderOf(query, { leader, failing, see: (id) => everybody.get(id) });
  const fitting = [...everybody.values()].filter((seen) => isAsked(seen, query));
  const listed = fitting.map(({ member }) => String(member.id)).sort(order);
  const ids = after === undefined ? listed : listed.filter((id) => order(id, after) > 0);
  const page = ids.slice(skip, skip + take).flatMap((id) => view(id) ?? []);
  const next = ids.length > skip + take ? { after: page.at(-1)?.id ?? '', skip: 0 } : null;
  const found = { items: page, next };
  const shown = shownPage(found, { order: 'oldest', cut, view: itself, keyOf: ({ id }) => id });
  return { agents: shown.items, total: fitting.length, next: shown.next };
}
