/** The state that every view displays: the fleet now, or after a past entry. */
import { computed, effect, signal } from '@preact/signals';
import { isVoterOnly, mustLogIn, read } from '../api/request.ts';
import type { Overview } from '../api/shapes.ts';
import { failureOf, repeat } from './fetched.ts';
import { ledgerNow, live, outage, restores } from './live.ts';
import { at } from './route.ts';
import type { Moment } from './time-scale.ts';

/** The fleet after `entry`. */
const past = signal<{ readonly entry: number; readonly fleet: Overview } | null>(null);
/** Why the past cannot be shown, or null. */
export const pastProblem = signal<string | null>(null);
/** The position of the time rail's handle while it is dragged, otherwise null. */
export const held = signal<Moment | null>(null);

/** The previous overview stays until the one for a new moment arrives. */
export const overview = computed(() => {
  if (at.value === null) return live.value;
  return pastProblem.value === null ? (past.value?.fleet ?? live.value) : null;
});
/** `stale`: the connection is lost, and the data is from the last message. */
export const time = computed(() => {
  const entry = held.value === null ? at.value : held.value.sequence;
  return entry !== null ? 'past' : outage.value === null ? 'live' : 'stale';
});
/** The requested moment has not been loaded yet. */
export const isMoving = computed(() => {
  const entry = held.value === null ? at.value : held.value.sequence;
  const shown = at.value === null ? null : (past.value?.entry ?? null);
  return pastProblem.value === null && entry !== shown;
});
/** Actions are disabled in the past and while disconnected. */
export const canAct = computed(() => time.value === 'live');

/** No agent has ever joined the fleet. */
export const isFresh = computed(() => {
  const fleet = overview.value;
  if (fleet === null || fleet.is_past) return false;
  const { leader, status } = fleet;
  return leader === null && status.agents.total === 0 && status.tasks.total === 0;
});

/** Ledger time of what is shown: now, or when that entry was written. */
export const shownAt = computed(() =>
  at.value === null ? ledgerNow.value : (overview.value?.at ?? ledgerNow.value),
);

/** After a restore, the same entry may stand for another state. */
const question = computed(() => ({ entry: at.value, restores: restores.value }));

/** Loads historical state whenever the route's `at` changes. Call once. */
export function followAddress(): void {
  effect(() => {
    const { entry } = question.value;
    pastProblem.value = null;
    if (entry === null) {
      past.value = null;
      return undefined;
    }
    if (mustLogIn.value !== false || isVoterOnly.value) return undefined;
    const ended = new AbortController();
    const ask = async (): Promise<boolean> => {
      try {
        past.value = { entry, fleet: await read<Overview>('overview', { at: entry }, ended.signal) };
      } catch (error) {
        const { problem, isFinal } = failureOf(error);
        if (isFinal && !ended.signal.aborted) pastProblem.value = problem;
        return isFinal;
      }
      return true;
    };
    void repeat(ask, { isOnce: true, ended: ended.signal });
    return () => ended.abort();
  });
}
