/** The events by which parts of tasks move to the value stream and come back. The table of packs belongs to `values-model.ts`. */
import { counted } from '../../lib/counted.ts';
import { defineModel } from '../base/feature-model.ts';
import type { TaskId } from '../base/ids.ts';
import type { Reference } from '../base/stored-value.ts';
import type { Segment } from '../values/segments.ts';
import { internal } from '../values/values-model.ts';
import type { FailingStep } from '../workflows/workflows-model.ts';

/** What a task keeps while its core is in the value stream. Replaced, never changed in place. */
export interface Cold {
  /** How many saved values it has. */
  readonly values: number;
  /** How many pieces of the core are back already. */
  readonly recalled: number;
  /** Some of its saved values have a journal entry. */
  readonly isJournaled?: true;
  /** Its latest agent is likely to have its saved values. */
  readonly isCached?: true;
  /** The step that has been failing longest. */
  readonly failing?: FailingStep;
  /** The open waits that its suspension has left to the journal. */
  readonly unlistedSteps?: readonly string[];
}

/** What leaves the memory of one task. */
export interface Departure {
  readonly id: TaskId;
  /** A log's segment takes its items from the tail, and a core makes the task cold. A base comes only with a core. */
  readonly add: readonly Segment[];
  /** The ids of segments of logs that were merged into a new one, or are too old. */
  readonly drop: readonly number[];
  /** The saved values that are in the new `saved` segment. */
  readonly stubs: readonly string[];
}

/** A part of one of the task's segments was copied to an offset in the message `to`. */
export interface PartMove {
  readonly id: TaskId;
  readonly from: Pick<Reference, 'sequence' | 'offset'>;
  readonly to: Pick<Reference, 'sequence' | 'offset'>;
}

export interface ColdEvents {
  'segments.written': { readonly tasks: readonly Departure[] };
  /** The next pieces of a cold task's core or, if it is not cold, saved values that replace their stubs. Each is a `Piece`. */
  'segments.recalled': { readonly id: TaskId; readonly pieces: readonly unknown[] };
  'segments.moved': { readonly moves: readonly PartMove[] };
  /** Each log of these tasks gives up the older half of its tail, or of its segments. */
  'logs.shortened': { readonly ids: readonly TaskId[]; readonly part: 'tail' | 'segments' };
  /** The task's edited large state has just been stored whole, and needs neither its edit nor its base any more. */
  'edit.merged': { readonly id: TaskId };
}

export const coldModel = defineModel<ColdEvents, object>()({
  events: {
    'segments.written': internal(
      ({ tasks }) => `parts of ${counted(tasks.length, 'task')} moved to the value stream`,
    ),
    'segments.recalled': internal(({ id }) => `task ${id} was read from the value stream`),
    'segments.moved': internal(() => 'the value stream was compacted'),
    'logs.shortened': internal(
      ({ ids }) =>
        `the oldest history and output of ${counted(ids.length, 'task')} were evicted for other work`,
    ),
    'edit.merged': {
      ...internal(
        ({ id }: ColdEvents['edit.merged']) => `the state of task ${id} was written to the value stream`,
      ),
    },
  },
  state: {},
});
