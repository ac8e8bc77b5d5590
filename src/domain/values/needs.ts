/** Who needs which bytes of the value stream. */
import { getOrMake } from '../../lib/get-or-make.ts';
import type { FleetState, Task } from '../base/state.ts';
import type { Reference } from '../base/stored-value.ts';
import { largeValuesOf } from './task-values.ts';
import { logKinds } from './logs.ts';
import type { Need } from './values-model.ts';

/** What an attempt of the task may have to read: its large values, and every segment but those of its logs. */
export function partsToRun({ values }: Pick<FleetState, 'values'>, task: Task): Reference[] {
  const segments = task.segments?.filter(({ kind }) => !logKinds.some((log) => log === kind)) ?? [];
  return [
    ...segments.flatMap(({ parts }) => parts),
    ...largeValuesOf(task).flatMap(({ hash }) => values.get(hash)?.records ?? []),
  ];
}

export function needsOfSegments({ spec, segments = [] }: Task): Need[] {
  return segments.flatMap(({ parts }) => parts.map((part) => ({ part, task: spec.id })));
}

export function needsOfValues({ values }: Pick<FleetState, 'values'>): Need[] {
  return [...values.values()].flatMap(({ hash, records }) => records.map((part) => ({ part, value: hash })));
}

export function bySequence(needs: readonly Need[]): Map<number, Need[]> {
  const grouped = new Map<number, Need[]>();
  for (const need of needs) getOrMake(grouped, need.part.sequence, () => []).push(need);
  return grouped;
}

/** The digest counts too, because a stream that has lost its end uses those sequences again. */
export function isSamePart(one: Reference, other: Reference): boolean {
  return one.sequence === other.sequence && one.offset === other.offset && one.hash === other.hash;
}

/** False once the bytes have been copied elsewhere, replaced, dropped or given up. */
export function isStillNeeded({ values, tasks }: FleetState, need: Need): boolean {
  const parts =
    'value' in need
      ? values.get(need.value)?.records
      : tasks.peek(need.task)?.segments?.flatMap((segment) => segment.parts);
  return parts?.some((part) => isSamePart(part, need.part)) === true;
}

/** The ids of the tasks that have these needs, and the names of other holders (`holders.ts`). */
export function holdersOf({ values }: Pick<FleetState, 'values'>, needs: readonly Need[]): string[] {
  const holdersOfOne = (need: Need): string[] =>
    'task' in need ? [need.task] : [...(values.get(need.value)?.holders ?? [])];
  return [...new Set(needs.flatMap(holdersOfOne))];
}
