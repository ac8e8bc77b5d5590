/** Who needs which bytes of the value stream. */
import type { FleetState, Task } from '../base/state.ts';
import type { Reference } from '../base/stored-value.ts';
import { largeValuesOf } from './task-values.ts';
import { isLog } from './logs.ts';
import type { Need } from './values-model.ts';

/** What an attempt of the task may have to read: its large values, and every segment but those of its logs. */
export function partsToRun({ values }: Pick<FleetState, 'values'>, task: Task): Reference[] {
  const segments = task.segments?.filter((each) => !isLog(each)) ?? [];
  return [
    ...segments.flatMap(({ parts }) => parts),
    ...largeValuesOf(task).flatMap(({ hash }) => values.get(hash)?.records ?? []),
  ];
}

export function needsOfSegments({ spec, segments = [] }: Task): Need[] {
  return segments.flatMap(({ parts }) => parts.map((part) => ({ part, task: spec.id })));
}

/** All but the segments of tasks in memory. Nothing needs an index record, since it can be rebuilt. */
export function needsOfRecords({ values, blocks, packs }: FleetState): Need[] {
  return [
    ...[...values.values()].flatMap(({ hash, records }) => records.map((part) => ({ part, value: hash }))),
    ...Array.from(blocks.values(), ({ id, record }) => ({ part: record, block: id })),
    ...packs
      .values()
      .flatMap(({ sequence, coldBytes: length }) =>
        length === undefined ? [] : [{ part: { sequence, offset: 0, length, hash: '' }, pack: sequence }],
      ),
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
export function isStillNeeded({ values, tasks, blocks, packs }: FleetState, need: Need): boolean {
  if ('pack' in need) return packs.get(need.pack)?.coldBytes !== undefined;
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

/** The hash of the value, the id of the task, or the name of the block or pack. */
export function ownerOf(need: Need): string {
  if ('block' in need) return `archive block ${need.block}`;
  if ('pack' in need) return `the logs of cold tasks in message ${need.pack}`;
  return 'value' in need ? need.value : need.task;
}

/** The ids of the tasks that have these needs, and the names of blocks and other holders (`holders.ts`). */
export function holdersOf({ values }: Pick<FleetState, 'values'>, needs: readonly Need[]): string[] {
  const holdersOfOne = (need: Need): string[] =>
    'value' in need ? [...(values.get(need.value)?.holders ?? [])] : [ownerOf(need)];
  return [...new Set(needs.flatMap(holdersOfOne))];
}
