/** An instance's list of timers. The functions never change the list that they are given. */
import { ConclaveError } from '../domain/base/errors.ts';
import { ROOT, type StoredTimer } from './stored.ts';

type Timers = readonly StoredTimer[];

/** The last time that a `Date` can hold. An infinite delay ends here. */
const TIME_MAX = 8.64e15;
/** Every event copies and stores all of them. */
const TIMERS_MAX = 6_553;

/** Like `setTimeout`, a timer waits at least a millisecond, so it comes after every message that was stored before it was set. */
export function dueAt(now: number, delay: number): number {
  return Math.min(Math.ceil(now + (delay >= 1 ? delay : 1)), TIME_MAX);
}

export function ownerOf(timer: StoredTimer): string {
  return timer.owner ?? ROOT;
}

/** The same each time that the machine sets this timer. The id of a `raise` may be computed, and the key of a child is new on each visit. */
export function nameOfTimer({ id, event }: StoredTimer): string {
  return event?.type ?? id;
}

export function withTimer(timers: Timers, timer: StoredTimer): Timers {
  if (timers.length >= TIMERS_MAX)
    throw new ConclaveError(
      'TOO_LARGE',
      `an instance has at most ${TIMERS_MAX} timers; keep the times in context, and set one timer for the earliest`,
    );
  return [...replaced(timers, timer), timer];
}

/** Without `id`, the owner has ended. As in XState, it loses no timer whose id was taken over, but one to itself has no effect then. */
export function withoutTimers(timers: Timers, owner: string, id?: string): Timers {
  const isCancelled = ({ id: its, isReplaced, to }: StoredTimer): boolean =>
    id === undefined
      ? isReplaced !== true || to === undefined
      : its === id && id !== '' && isReplaced !== true;
  return timers.filter((timer) => ownerOf(timer) !== owner || !isCancelled(timer));
}

/** XState forgets an id when any timer that had it fires. */
export function afterFiring(timers: Timers, fired: StoredTimer): Timers {
  return replaced(
    timers.filter((timer) => timer !== fired),
    fired,
  );
}

/** Of timers with the same time, the one that was set first. */
export function earliest(timers: Timers): StoredTimer | undefined {
  let first: StoredTimer | undefined;
  for (const timer of timers) if (first === undefined || timer.at < first.at) first = timer;
  return first;
}

function replaced(timers: Timers, { id, owner }: StoredTimer): Timers {
  const isNamesake = (timer: StoredTimer): boolean => timer.id === id && timer.owner === owner;
  return id === '' || !timers.some(isNamesake)
    ? timers
    : timers.map((timer) => (isNamesake(timer) ? { ...timer, isReplaced: true } : timer));
}
