/** Navigates in time, by the rail's handle or by keyboard, and updates the URL. */
import { computed } from '@preact/signals';
import { history } from './history.ts';
import { live } from './live.ts';
import { at, go } from './route.ts';
import { held, overview } from './shown.ts';
import { nextMoment, timeOf, type Moment } from './time-scale.ts';

/** Debounce delay before the page follows the handle. */
const REST_MS = 80;

let rest: ReturnType<typeof setTimeout> | undefined;

/** The handle's position. `at` is null in the present, or while the entry's time is unknown. */
export const stand = computed<{ readonly at: number | null; readonly sequence: number | null }>(() => {
  if (held.value !== null) return held.value;
  const sequence = at.value;
  const shown = overview.value;
  if (sequence === null) return { at: null, sequence };
  if (shown?.is_past === true && shown.sequence === sequence) return { at: shown.at, sequence };
  return { at: history.value === null ? null : timeOf(sequence, history.value), sequence };
});

/** Called while the handle is dragged. */
export function hold(moment: Moment): void {
  if (held.value?.sequence === moment.sequence) return;
  held.value = moment;
  clearTimeout(rest);
  rest = setTimeout(() => travel(moment.sequence), REST_MS);
}

export function letGo(): void {
  if (held.value === null) return;
  clearTimeout(rest);
  travel(held.value.sequence);
  held.value = null;
}

/** Null returns to the present. Only leaving or returning to the present adds a browser history entry. */
export function travel(sequence: number | null): void {
  if (sequence !== at.value) go({ at: sequence }, at.value === null || sequence === null);
}

/** Steps by one entry, or to the neighbouring notable event. */
export function step(of: { readonly isBack: boolean; readonly byMoment: boolean }): void {
  const newest = live.value?.sequence ?? history.value?.newest?.sequence ?? null;
  const from = at.value ?? newest;
  if (from === null) return;
  if (of.byMoment) {
    const found = nextMoment(history.value?.moments ?? [], { from, isBack: of.isBack });
    travel(found ?? (of.isBack ? at.value : null));
    return;
  }
  const to = of.isBack ? from - 1 : from + 1;
  const oldest = history.value?.oldest?.sequence ?? 1;
  travel(newest !== null && to >= newest ? null : Math.max(oldest, to));
}

export function toOldest(): void {
  const oldest = history.value?.oldest;
  if (oldest !== undefined && oldest !== null) travel(oldest.sequence);
}
