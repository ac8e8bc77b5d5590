/** Who needs which bytes of the value stream. */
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

/** The records that are whole messages: those of large values, and blocks. Nothing needs an index record, since it can be rebuilt. */
export function needsOfRecords({ values, blocks }: FleetState): Need[] {
  return [
    ...[...values.values()].flatMap(({ hash, records }) => records.map((part) => ({ part, value: hash }))),
    ...Array.from(blocks.values(), ({ id, record }) => ({ part: record, block: id })),
  ];
}

export function bySequence(needs: readonly Need[]): Map<number, Need[]> {
  return Map.groupBy(needs, ({ part }) => part.sequence);
}

/** The digest counts too, because a stream that has lost its end uses those sequences again. */
export function isSamePart(one: Reference, other: Reference): boolean {
  return one.sequence === other.sequence && one.offset === other.offset && one.hash === other.hash;
}

/** False once the bytes have been copied elsewhere, replaced, dropped or given up. */
export function isStillNeeded({ values, tasks, blocks }: FleetState, need: Need): boolean {
  if ('block' in need) {
    const block = blocks.get(need.block);
    return block !== undefined && isSamePart(block.record, need.part);
  }
  const parts =
    'value' in need
      ? values.get(need.value)?.records
      : tasks.peek(need.task)?.segments?.flatMap((segment) => segment.parts);
  return parts?.some((part) => isSamePart(part, need.part)) === true;
}

/** The hash of the value, the id of the task, or the name of the block. */
export function ownerOf(need: Need): string {
  if ('block' in need) return `archive block ${need.block}`;
  return 'value' in need ? need.value : need.task;
}

/** The ids of the tasks that have these needs, and the names of blocks and other holders (`holders.ts`). */
export function holdersOf({ values }: Pick<FleetState, 'values'>, needs: readonly Need[]): string[] {
  const holdersOfOne = (need: Need): string[] =>
    'value' in need ? [...(values.get(need.value)?.holders ?? [])] : [ownerOf(need)];
  return [...new Set(needs.flatMap(holdersOfOne))];
}
