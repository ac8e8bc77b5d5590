/** How full a fleet is, and the problem that degrades it before anything is refused. */
import { counted } from '../../lib/counted.ts';
import { commandText, type WorkFinding } from '../base/work-problems.ts';
import type { FleetState } from '../base/state.ts';
import { orRaise, CAPACITY_FOR_KEYS } from './remedies.ts';
import type { Settings } from '../settings/settings.ts';
import { usedBytesOf, usedTasksOf } from './capacity.ts';

/** The fleet is degraded when it uses this share of a limit. */
const WARNING_SHARE = 0.9;

export interface Capacity {
  /** `used` leaves out the ended tasks that are dropped when their capacity is needed. */
  readonly limits: readonly { readonly setting: string; readonly used: number; readonly max: number }[];
  /** Tasks that wait for capacity. */
  readonly waiting: number;
}

/** The name under which the bytes of the open votes of people are listed among the limits. No setting has it. */
const PEOPLE_VOTES = 'peopleVotesBytes';

/** An approval copies its task's payload even in a full fleet, so this share must fit into the reserve. */
export function peopleVotesBytesMaxOf({ keptBytesMax }: Pick<Settings, 'keptBytesMax'>): number {
  return Math.ceil(keptBytesMax / 5);
}

export function capacityOf(state: FleetState, settings: Settings, waiting: number): Capacity {
  const used = {
    keptBytesMax: usedBytesOf(state),
    tasksMax: usedTasksOf(state),
    requestKeysMax: Math.max(state.requests.size, state.keys.size),
    proposalsOpenMax: state.counts.proposals.open - state.peopleVotes.open,
  };
  const names = Object.keys(used) as (keyof typeof used)[];
  const limits = names.map((setting) => ({
    setting,
    used: Math.ceil(used[setting]),
    max: Math.ceil(settings[setting]),
  }));
  const { open, bytes } = state.peopleVotes;
  const ofPeople = { setting: PEOPLE_VOTES, used: bytes, max: peopleVotesBytesMaxOf(settings) };
  return { limits: open === 0 ? limits : [...limits, ofPeople], waiting };
}

/** Such as `72 % of keptBytesMax`. */
export function useText({ setting, used, max }: Capacity['limits'][number]): string {
  return `${Math.floor((100 * used) / max)} % of ${setting}`;
}

/** The limit of which the largest share is used. */
export function fullestOf({ limits }: Pick<Capacity, 'limits'>): Capacity['limits'][number] | undefined {
  return limits.toSorted((a, b) => b.used / b.max - a.used / a.max)[0];
}

/** The limits of which at least this share is used. */
export function limitsInUse(limits: Capacity['limits'], share: number): Capacity['limits'] {
  return limits.filter(({ used, max }) => used >= share * max);
}

export function fullFleet(
  fleet: string,
  { limits, waiting }: Capacity,
  ledgerBytesMax: number | undefined,
  isArchiveFullOfKeys = false,
): WorkFinding | null {
  const near = limitsInUse(limits, WARNING_SHARE);
  const worst = fullestOf({ limits: near });
  if (worst === undefined) return null;
  const { setting, used, max } = worst;
  const isFull = waiting > 0 || used >= max;
  const isOfKeys = isArchiveFullOfKeys && (setting === 'requestKeysMax' || setting === 'keptBytesMax');
  const waiters =
    waiting === 0 ? '' : `, and ${counted(waiting, 'task')} cannot continue until there is capacity`;
  return {
    subject: setting,
    names: near.map((each) => each.setting),
    count: near.length,
    text: `the fleet is ${isFull ? 'full' : 'nearly full'}: it uses ${near.map(useText).join(' and ')}${waiters}`,
    remedy: orRaiseLimit(
      `${isOfKeys ? `${CAPACITY_FOR_KEYS}; or ` : ''}${howToUseLess(fleet, setting)}`,
      worst,
      ledgerBytesMax,
    ),
  };
}

/** `otherwise`, and the advice to raise this limit if that can help. */
export function orRaiseLimit(
  otherwise: string,
  { setting, max }: Capacity['limits'][number],
  ledgerBytesMax: number | undefined,
): string {
  if (setting === PEOPLE_VOTES) return `${otherwise}, or put less data into each`;
  return orRaise(otherwise, setting as keyof Settings, { settings: { [setting]: max }, ledgerBytesMax });
}

function howToUseLess(fleet: string, setting: string): string {
  if (setting === 'requestKeysMax') return 'send fewer and larger requests, shorten the windows of keys';
  if (setting === 'proposalsOpenMax' || setting === PEOPLE_VOTES)
    return `decide the open proposals (${commandText(fleet, 'proposals')})`;
  return `let open tasks end, or cancel some (${commandText(fleet, 'tasks --status open')})`;
}
