/** Dead and suspect agents, listed by name or by what they share: "212 edge agents, all in zone lon". */
import type { OverviewView } from '../../../wire/views/overview.ts';
import { usedSlots } from '../../../domain/base/state.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Seen } from '../views/views.ts';
import { kindOf } from './kind.ts';
import { firstSinceOf, type RowContext } from './rows.ts';
import type { Survey } from './survey.ts';
import { totalSlots } from '../../../domain/base/slots.ts';

export type TroubledRow = OverviewView['troubled'][number];

/** Maximum rows. With more agents than this, the rows are groups. */
const SHOWN_MAX = 3;
/** Number of live agents sampled to find what distinguishes a group. */
const COMPARED_MAX = 200;

/** A label that distinguishes a group from other agents. */
export interface Shared {
  /** `zone:lon`. */
  readonly label: string;
  /** `in zone lon`. */
  readonly text: string;
}

/** The dead first, then the larger group. */
export function troubledRows({ dead, suspects, members }: Survey, standing: RowContext): TroubledRow[] {
  const isFew = dead.length + suspects.length <= SHOWN_MAX;
  const groups = [dead, suspects].flatMap((troubled) =>
    isFew ? troubled.map((each) => [each]) : byKind(troubled),
  );
  const shown = groups.length <= SHOWN_MAX ? groups : groups.slice(0, SHOWN_MAX - 1);
  const rows = shown.map((group) => rowOf(group, members, standing));
  const rest = groups.slice(shown.length).flat();
  return rest.length === 0
    ? rows
    : [...rows, { ...rowOf(rest, members, standing), text: `${rest.length} others` }];
}

/** The largest group first. */
export function byKind(troubled: readonly Seen[]): Seen[][] {
  const groups = Map.groupBy(troubled, ({ member }) => kindOf(member.profile).name);
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

/** "edge_07", or "212 edge agents". */
export function groupText(group: readonly Seen[]): string {
  const [first] = group;
  if (first === undefined) return 'nobody';
  if (group.length === 1) return first.member.id;
  const { plural } = kindOf(first.member.profile);
  const isOneKind = group.every(({ member }) => kindOf(member.profile).plural === plural);
  return `${group.length} ${isOneKind ? plural : 'agents'}`;
}

/** The label that the whole group shares and that is rarest elsewhere, or null if none distinguishes the group. */
export function sharedBy(group: readonly Seen[], members: readonly Seen[]): Shared | null {
  const [first] = group;
  if (first === undefined || group.length === 1) return null;
  const others = members.filter(({ state }) => state === 'alive').slice(0, COMPARED_MAX);
  let best: { readonly key: string; readonly value: string; readonly elsewhere: number } | null = null;
  for (const [key, value] of Object.entries(first.member.profile.labels)) {
    const hasIt = ({ member }: Seen): boolean => member.profile.labels[key] === value;
    if (key === 'kind' || !group.every(hasIt)) continue;
    const elsewhere = others.filter(hasIt).length;
    if (elsewhere < others.length && (best === null || elsewhere < best.elsewhere))
      best = { key, value, elsewhere };
  }
  if (best === null) return null;
  const { key, value } = best;
  return { label: `${key}:${value}`, text: `${key === 'version' ? 'on' : 'in'} ${key} ${value}` };
}

function rowOf(group: readonly Seen[], members: readonly Seen[], standing: RowContext): TroubledRow {
  const shared = sharedBy(group, members);
  return {
    state: group[0]?.state ?? 'suspect',
    agents: group.length,
    text: groupText(group),
    detail: shared === null ? null : `all ${shared.text}`,
    since: firstSinceOf(group, standing),
    slots: sumOf(group, ({ member }) => totalSlots(member.profile)),
    running: sumOf(group, ({ member }) => usedSlots(member)),
    id: group.length === 1 ? (group[0]?.member.id ?? null) : null,
    label: shared?.label ?? null,
  };
}
