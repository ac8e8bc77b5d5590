/** Divides the bytes of one task among the kinds of data. The parts add up to what the fleet's totals count for the task. */
import { logBytes, outputBytes, taskBytes, valueBytes } from '../../../domain/base/bytes.ts';
import type { Task } from '../../../domain/base/state.ts';
import { zeroFor } from '../../../domain/base/statuses.ts';
import { storedBytes } from '../../../domain/base/stored-bytes.ts';
import {
  largeValuesNeededBy,
  segmentNeededBy,
  type NoValue,
  type StoredValue,
} from '../../../domain/base/stored-value.ts';
import { segmentBytes, type Segment } from '../../../domain/values/segments.ts';
import { sumOf } from '../../../lib/sum.ts';
import { dataKinds, type DataKind } from '../../../wire/views/data-kinds.ts';

export type BytesByKind = Record<DataKind, number>;

export interface TaskUsage {
  readonly type: string;
  readonly memory: Readonly<BytesByKind>;
  readonly segments: Readonly<BytesByKind>;
  /** The sum of both. */
  readonly bytes: number;
  /** Its large values. Its share of each depends on how many other tasks hold that too. */
  readonly large: readonly (readonly [hash: string, kind: DataKind])[];
}

const kindOfSegment: Readonly<Record<Segment['kind'], DataKind>> = {
  core: 'saved',
  saved: 'saved',
  state: 'saved',
  payload: 'payload',
  history: 'history',
  transitions: 'history',
  output: 'output',
  events: 'history',
};

export const noBytes: Readonly<BytesByKind> = zeroFor(dataKinds);

export function totalOf(bytes: Readonly<BytesByKind>): number {
  return sumOf(dataKinds, (kind) => bytes[kind]);
}

export function usageOf(task: Task): TaskUsage {
  const [memory, segments] = [inMemory(task), inSegments(task)];
  return {
    type: task.spec.type,
    memory,
    segments,
    bytes: totalOf(memory) + totalOf(segments),
    large: largeValuesByKind(task),
  };
}

function inMemory(task: Task): BytesByKind {
  const { spec, result, durable, logs, output = [] } = task;
  const { savedBytes = 0, movedBytes = 0, endBytes = 0, sentBytes = 0 } = durable ?? {};
  const unlessMoved = (stored: StoredValue | NoValue): number =>
    segmentNeededBy(stored) === undefined ? valueBytes(stored) : 0;
  const bytes = {
    payload: unlessMoved(spec.payload),
    result: unlessMoved(result),
    saved: savedBytes - movedBytes - endBytes,
    messages: sentBytes + endBytes,
    history: logBytes(task) - (logs?.output?.bytes ?? 0),
    output: (logs?.output?.bytes ?? 0) + outputBytes(output),
    record: 0,
  };
  bytes.record = Math.max(0, taskBytes(task) - totalOf(bytes));
  return bytes;
}

/** A core also holds the payload and the result, whose stubs tell their sizes. */
function inSegments(task: Task): Readonly<BytesByKind> {
  if (task.segments === undefined) return noBytes;
  const bytes = { ...noBytes };
  for (const segment of task.segments) {
    let rest = segmentBytes(segment);
    for (const [kind, stored] of ownValuesOf(task)) {
      const own = segmentNeededBy(stored) === segment.id ? Math.min(rest, storedBytes(stored)) : 0;
      bytes[kind] += own;
      rest -= own;
    }
    bytes[kindOfSegment[segment.kind]] += rest;
  }
  return bytes;
}

/** A value that the task has in several places counts once. */
function largeValuesByKind(task: Task): TaskUsage['large'] {
  const kinds = new Map<string, DataKind>();
  for (const [hash, { savedUses }] of task.durable?.large ?? [])
    kinds.set(hash, savedUses > 0 ? 'saved' : 'messages');
  for (const [kind, stored] of ownValuesOf(task))
    for (const { hash } of largeValuesNeededBy([stored])) kinds.set(hash, kind);
  return [...kinds];
}

function ownValuesOf({ spec, result }: Task): readonly (readonly [DataKind, StoredValue | NoValue])[] {
  return [
    ['result', result],
    ['payload', spec.payload],
  ];
}
