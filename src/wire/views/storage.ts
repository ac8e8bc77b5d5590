/** Schemas of the `storage` operation: what uses the fleet's memory and its value stream. */
import { taskStatuses } from '../../domain/base/statuses.ts';
import { Type } from '../validation/schema.ts';
import { dataKinds } from './data-kinds.ts';
import { Closed, Count, described, Described, Nullable, Text, words, type Shown } from './views.ts';

export const STORAGE_TYPES_MAX = 50;
export const LARGEST_TASKS = 20;

export const StorageQuerySchema = Closed({ storage: Type.Literal(true) });

const sizes = {
  memoryBytes: Count('bytes in memory, as keptBytesMax counts them'),
  streamBytes: Count(
    'bytes in the value stream; equal large values are stored once, and divided among their tasks',
  ),
};
const kinds = Type.Array(
  Closed({ kind: words(dataKinds, 'the kind of data; saved: steps and state'), ...sizes }),
  described('by kind of data, largest first'),
);
const FromLeader = (text: string) => Nullable(Type.Integer(), `${text}; null unless a leader has told it`);

export const TypeStorageSchema = Closed({
  type: Text('task type'),
  tasks: Count('its retained tasks'),
  ...sizes,
  kinds,
});

export const TaskStorageSchema = Closed({
  id: Text('id of the task'),
  type: Text('task type'),
  name: Nullable(Type.String(), 'its name, if it has one'),
  status: words(taskStatuses, 'its status'),
  ...sizes,
  kinds,
});

export const StorageViewSchema = Described("what uses the fleet's memory and its value stream", {
  memory: Described('the state that the leader and each standby hold', {
    usedBytes: Count('bytes that are not evicted for new work'),
    reclaimableBytes: Count('bytes of ended tasks, which are dropped when their capacity is needed'),
    maxBytes: FromLeader('keptBytesMax'),
    freeBytes: FromLeader('bytes until new work is refused'),
  }),
  stream: Nullable(
    Closed({
      liveBytes: Count('bytes that are still needed'),
      archiveBytes: Type.Optional(Count('the part of them that the archive has; absent while it is empty')),
      garbageBytes: FromLeader(
        "the stream's other bytes: what waits for compaction, and the broker's overhead",
      ),
      maxBytes: FromLeader("the stream's size limit"),
      freeBytes: FromLeader('bytes until large payloads are refused'),
    }),
    'the value stream; null if the fleet has not needed one',
  ),
  kinds,
  other: Described(
    'what belongs to no task: request keys, votes, schedules, delayed messages and charts',
    sizes,
  ),
  types: Type.Array(TypeStorageSchema, described(`the ${STORAGE_TYPES_MAX} largest types, largest first`)),
  typesTotal: Count('number of types, including those that are not listed'),
  largest: Type.Array(TaskStorageSchema, described(`the ${LARGEST_TASKS} largest tasks, largest first`)),
});
export type StorageView = Shown<typeof StorageViewSchema>;
